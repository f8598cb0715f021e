"""Jobs in Ekiden's own API, and in those of Metronome and Chronos."""

from checked import Api, Json, until

JOB = "walk-jobs/export"
SMALL = {"cpus": 0.01, "mem": 32, "disk": 0}
# No agent has room for such a task, so its run stays active.
HUGE = SMALL | {"mem": 1_000_000_000, "cmd": "true"}
BRIDGED = {"networks": [{"mode": "container/bridge"}]}
DOCKER = BRIDGED | {"container": {"docker": {"image": "busybox"}}}
NIGHTLY = {"id": "nightly", "cron": "30 2 1 1 *", "timezone": "Asia/Shanghai"}
EMBEDDED = ["activeRuns", "schedules", "history", "historySummary"]


def walk(apps: Api, cluster: Api) -> None:
    walk_own(apps)
    walk_metronome(apps)
    walk_chronos(apps)
    walk_one_off(apps)
    apps("deleteJob", job="walk-jobs/failing", stopRuns=True)
    apps("deleteJob", job=JOB, stopRuns=True)
    apps("deleteGroup", group="walk-jobs", force=True)


def walk_own(apps: Api) -> None:
    export = {"id": JOB, "description": "Exports.", "schedules": [NIGHTLY], "task": SMALL | {"cmd": "true"}}
    failing = {"labels": {"team": "walk"}, "after": ["export"], "task": SMALL | {"cmd": "exit 3"}}
    apps("createJob", {"id": "walk-jobs/failing", "task": HUGE | DOCKER})
    apps("putJob", {"task": HUGE | DOCKER}, job="walk-jobs/failing", dryRun=True, expect=204)
    # Only an operator may define a command outside Docker.
    apps("createJob", export, as_role="operator")
    apps("putJob", failing, job="walk-jobs/failing", as_role="operator")
    apps("runJob", job=JOB)
    until("the second job has failed", lambda: apps("getJob", job="walk-jobs/failing").json["failures"])
    apps("patchJob", {"description": None, "overlap": "queue"}, job=JOB)
    assert apps("listJobs").json["jobs"]
    assert apps("listJobStatuses", q="walk-jobs", page=1, size=10).json["rows"]
    assert apps("listJobStatuses", job=JOB).json["rows"]
    assert len(apps("listCronTimes", timezone="Asia/Shanghai", after="2030-01-01T00:00:00Z").json) == 3
    apps("stopJobRuns", job=JOB)


def walk_metronome(apps: Api) -> None:
    name = "walk-jobs.huge"
    placement = {"constraints": [{"attribute": "hostname", "operator": "LIKE", "value": ".*"}]}
    restart = {"policy": "ON_FAILURE", "activeDeadlineSeconds": 600}
    job: Json = {
        "id": name,
        "run": HUGE | BRIDGED | {"placement": placement, "restart": restart, "docker": {"image": "busybox"}},
    }
    apps("createMetronomeJob", job)
    apps("putMetronomeJob", job | {"dependencies": [{"id": "walk-jobs.export"}]}, jobName=name)
    apps("addMetronomeSchedule", jobName=name)
    apps("putMetronomeSchedule", jobName=name)
    apps("getMetronomeSchedule", jobName=name)
    assert apps("listMetronomeSchedules", jobName=name).json
    apps("deleteMetronomeSchedule", jobName=name)

    run = apps("startMetronomeRun", jobName=name).json["id"]
    until("the run waits", lambda: apps("getMetronomeQueue").json)
    apps("getMetronomeRun", jobName=name, run=run)
    assert apps("listMetronomeRuns", jobName=name).json
    apps("getMetronomeJob", jobName=name, embed=EMBEDDED)
    apps("listMetronomeJobs", embed=EMBEDDED)
    apps("getChronosJob", jobName=name)
    apps("stopMetronomeRun", jobName=name, run=run)
    apps("deleteMetronomeJob", jobName=name, stopCurrentJobRuns=True)

    job = {"id": name, "run": HUGE | BRIDGED | {"ucr": {"image": {"id": "busybox"}}}, "schedules": [NIGHTLY]}
    apps("createScheduledJob", job)
    apps("putScheduledJob", job | {"schedules": []}, jobName=name)
    apps("deleteMetronomeJob", jobName=name)
    apps("getMetronomeInfo")
    apps("getMetronomeLeader")


def walk_chronos(apps: Api) -> None:
    def tasks() -> list[Json]:
        return list(apps("getChronosJobStats", jobName=name).json["taskStatHistory"])

    name = "walk-jobs.parent"
    task: Json = SMALL | {"command": "sleep", "container": {"image": "busybox", "network": "BRIDGE"}}
    task["environmentVariables"] = [{"name": "MODE", "value": "fast"}]
    parent = task | {"name": name, "schedule": "R/2100-01-01T00:00:00Z/P1D", "epsilon": "PT15M"}
    child = task | {"name": "walk-jobs.child", "parents": [name], "disabled": True}
    apps("postChronosTimedJob", parent)
    apps("putChronosTimedJob", parent | {"owner": "ann@example.com"})
    apps("postChronosChildJob", child)
    apps("putChronosChildJob", child | {"retries": 0})
    apps("runChronosJob", jobName=name, arguments="1000")
    until("the task is launched", tasks)
    apps("listMetronomeRuns", jobName=name)
    apps("killChronosTasks", jobName=name)
    apps("markChronosSuccess", jobName=name)
    assert apps("searchChronosJobs", name="walk-jobs", command="sleep", any="parent", limit=1, offset=0).json
    for listing in ("listChronosJobs", "listChronos2Jobs", "summarizeChronosJobs", "rankChronosJobs"):
        assert apps(listing).json
    assert b"link," in apps("getChronosGraphCsv").body
    assert b"->" in apps("getChronosGraphDot").body
    apps("getChronosLeader")
    apps("deleteChronosJob", jobName="walk-jobs.child")
    apps("deleteChronosJob", jobName=name)


def walk_one_off(apps: Api) -> None:
    # The container's run waits for an agent, so nothing is left to stop.
    origin = HUGE | DOCKER | {"id": "/walk-jobs/origin", "instances": 0}
    apps("createApp", origin)
    job = apps("createOneOff", app="walk-jobs/origin").json["id"].lstrip("/")
    apps("getJob", job=job)
    apps("deleteJob", job=job, stopRuns=True)
