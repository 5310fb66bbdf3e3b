"""Requests the pages of django-helpdesk, and writes a `Recording` of its own queries. See ../statements.ts."""

import json
import re
import sys
from base64 import b64encode
from pathlib import Path

from django.db import connection, transaction
from django.test import Client
from migrate import set_up

task = json.loads(sys.argv[1])
set_up("helpdesk", task["url"])

from django.contrib.auth.models import User
from django.contrib.sites.models import Site
from helpdesk.models import Queue, UserSettings


def ticket_list(search="", start=0, **filtering):
    query = {"filtering": filtering, "sorting": "created", "search_string": search}
    encoded = b64encode(json.dumps(query).encode()).decode()
    return f"/datatables_ticket_list/{encoded}?draw=1&start={start}&length=10&order[0][column]=5&order[0][dir]=desc"


pages = {
    "ticket": lambda d: f"/tickets/{d['item']}/",
    "open tickets": lambda d: ticket_list(start=d["offset"], status__in=[1, 2]),
    "tickets of a queue": lambda d: ticket_list(queue__id__in=[d["project"]]),
    "tickets of a person": lambda d: ticket_list(assigned_to__id__in=[d["person"]], status__in=[1]),
    "search in a queue": lambda d: ticket_list(d["word"], queue__id__in=[d["project"]]),
    "feed of a person": lambda d: f"/rss/user/{User.objects.get(id=d['person']).username}/",
    "feed of a queue": lambda d: f"/rss/queue/{Queue.objects.get(id=d['project']).slug}/",
    "recent activity": lambda d: "/rss/recent_activity/",
    "own tickets by API": lambda d: "/api/user_tickets/",
    "reply by API": lambda d: f"/api/followups/{d['item']}/",
}


def queries_of(path, person):
    client = Client()
    client.force_login(User.objects.get(id=person))
    connection.queries_log.clear()
    status = client.get(path).status_code
    assert status == 200, f"{path} answered {status}"
    return [each["sql"] for each in connection.queries if each["sql"].startswith("SELECT")]


# These changes let the pages load. They are never committed, so that both servers keep the same data.
transaction.set_autocommit(False)
Site.objects.get_or_create(id=1)
people = [draw["person"] for draw in task["draws"]]
User.objects.filter(id__in=people).update(is_active=True, is_staff=True, is_superuser=True)
UserSettings.objects.bulk_create(UserSettings(user=user) for user in User.objects.all())

# A statement counts once, whatever its literals and however many pages send it.
names, recording = {}, {}
for page, path in pages.items():
    for n, draw in enumerate(task["draws"]):
        for text in queries_of(path(draw), draw["person"]):
            shape = re.sub(r"\?(, \?)+", "?", re.sub(r"'[^']*'|\b\d+\b", "?", text))
            name = names.setdefault(shape, f"{page} ({len(names) + 1})")
            runs = recording.setdefault(name, [[] for _ in task["draws"]])
            runs[n] = runs[n] or [{"text": text, "values": []}]
transaction.rollback()
Path(task["output"]).write_text(json.dumps(recording))
