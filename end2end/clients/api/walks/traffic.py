"""Domains, certificates, the routes of load balancers, and the settings of the network."""

import subprocess

from checked import Api, Json, until

UNREACHABLE = {"writeCertificateStore": "only a balancer can encrypt the request"}

GROUP = "/walk-traffic"
APP = f"{GROUP}/web"
DOMAIN = "walk.localhost"
DEFINITION: Json = {
    "id": APP,
    "cmd": "exec python3 -m http.server $PORT0",
    "cpus": 0.01,
    "mem": 64,
    "labels": {"HAPROXY_GROUP": "external"},
    "portDefinitions": [{"port": 0}],
    "taskKillGracePeriodSeconds": 0,
}


def walk(apps: Api, cluster: Api) -> None:
    # Only an operator may define a command outside Docker.
    apps("deployProject", {"group": {"apps": [DEFINITION]}}, group=GROUP, as_role="operator")
    upload_certificate(apps)
    add_domain(apps)
    act_as_balancer(apps)
    show_network(apps)
    apps("removeDomain", domain=DOMAIN)
    apps("deleteCertificate", name="walk")
    apps("removeProject", group=GROUP, force=True, as_role="operator")


def upload_certificate(apps: Api) -> None:
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -days 90".split()
    names = ["-subj", f"/CN={DOMAIN}", "-addext", f"subjectAltName=DNS:{DOMAIN}"]
    apps("uploadCertificate", subprocess.run(command + names, check=True, capture_output=True).stdout, name="walk")
    assert apps("getCertificate", name="walk").json["hosts"] == [DOMAIN]
    assert apps("listCertificates").json["certificates"]


def add_domain(apps: Api) -> None:
    apps("putDomain", {"app": APP, "https": "own", "proxied": True}, domain=DOMAIN)

    def is_served() -> bool:
        return apps("listDomains", scope=GROUP, domain=DOMAIN, targets=GROUP).json["chosen"]["broken"] is None

    until("the domain is served", is_served)
    before = apps("getDomainSettings").json
    assert apps("setDomainSettings").json["public_addresses"]
    apps("listDomains")
    apps("setDomainSettings", before)


def act_as_balancer(apps: Api) -> None:
    routes = apps("getRoutes").json["apps"]
    assert next(it for it in routes if it["id"] == APP)["ports"][0]["targets"]
    apps("reportBalancer", name="walk")
    apps("signOffBalancer", name="walk")
    apps("readCertificateStore")
    apps("writeCertificateStore", expect=403)


def show_network(apps: Api) -> None:
    """The settings stay as they are, since other clusters may share the machine's network."""
    apps("getNetwork")
    apps("listRefusedConnections", app=APP)
    apps("setNetworkIsolation", apps("getNetworkIsolation").json)
    apps("setNetworkEncryption", {"encrypted": apps("getNetworkEncryption").json["encrypted"]})
