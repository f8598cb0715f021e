"""Each port serves its own description."""

from checked import Api


def walk(apps: Api, cluster: Api) -> None:
    for api in (apps, cluster):
        assert api("getOpenApi").json["paths"].keys() == api.description.document["paths"].keys()
