#!/usr/bin/env python3
"""Uses jobs through dcos-metronome and chronos-python.

target/clients/jobs/bin/python end2end/clients/jobs_clients.py 127.0.0.1:8080
"""

import sys
import time
import unittest
from collections.abc import Callable

import chronos
import metronome
from google.protobuf.json_format import ParseDict
from metronome.models import JobRun, JobSpec, ScheduleSpec

check = unittest.TestCase()


def until(read: Callable[[], object], wanted: object) -> None:
    end = time.monotonic() + 60
    while (found := read()) != wanted:
        assert time.monotonic() < end, f"wanted {wanted}, found {found}"
        time.sleep(0.1)


def use_metronome(address: str) -> None:
    client, name = metronome.MetronomeClient(f"http://{address}"), "prod.report"
    check.assertIn("pong", client.ping())
    posted = ParseDict({"id": name, "run": {"cmd": "false", "cpus": 0.1, "mem": 32, "disk": 1}}, JobSpec())
    job = client.create_job(posted)
    job.run.cmd = f"test $METRONOME_JOB_ID = {name} && exec sleep 600"
    check.assertEqual(client.update_job(name, job), job)
    check.assertEqual(client.list_jobs(), [client.get_job(name)])

    yearly = {"id": "yearly", "cron": "0 0 29 2 *", "timezone": "Asia/Shanghai", "enabled": True}
    schedule = client.create_schedule(name, ParseDict(yearly, ScheduleSpec()))
    schedule.cron = "30 0 29 2 *"
    check.assertIn("-02-28T16:30:00.000+0000", client.update_schedule(name, "yearly", schedule).nextRunAt)
    check.assertEqual(client.list_schedules(name), [client.get_schedule(name, "yearly")])
    client.delete_schedule(name, "yearly")
    check.assertEqual(client.list_schedules(name), [])

    run = client.run_job(name)
    until(lambda: client.get_run(name, run.id).status, JobRun.ACTIVE)
    check.assertRaisesRegex(metronome.MetronomeHttpError, "409", client.delete_job, name)
    client.stop_run(name, run.id)
    until(lambda: client.list_runs(name), [])
    client.delete_job(name)
    check.assertRaises(metronome.NotFoundError, client.get_job, name)


def use_chronos(address: str) -> None:
    client = chronos.connect(address)
    job = {"owner": "", "disabled": False, "command": 'test -n "$CHRONOS_JOB_NAME"'}

    def successes() -> dict[str, int]:
        return {it["name"]: it["successCount"] for it in client.list()}

    client.add({**job, "name": "Daily_Export", "schedule": "R/2100-01-01T00:00:00Z/P1D"})
    client.add({**job, "name": "report", "parents": ["Daily_Export"]})
    client.update({**job, "name": "Daily_Export", "schedule": "R1//P1D"})
    until(successes, {"Daily_Export": 1, "report": 1})
    client.run("report")
    until(successes, {"Daily_Export": 1, "report": 2})

    check.assertEqual([it["name"] for it in client.search(name="export")], ["Daily_Export"])
    check.assertEqual(client.job_stat("report")["histogram"]["count"], 2)
    check.assertEqual(len(client.scheduler_stat_median()), 2)
    check.assertIn("link,Daily_Export,report", str(client.scheduler_graph()))
    check.assertRaises(chronos.ChronosAPIError, client.run, "nothing")
    for name in ["report", "Daily_Export"]:
        client.delete_tasks(name)
        client.delete(name)
    check.assertEqual(chronos.connect(address, scheduler_api_version=None).list(), [])


if __name__ == "__main__":
    use_metronome(sys.argv[1])
    use_chronos(sys.argv[1])
