"""The pages of django-helpdesk."""

import json
import sys
from base64 import b64encode

from migrate import set_up

task = json.loads(sys.argv[1])
set_up("helpdesk", task["url"])

from django.contrib.auth.models import User
from django.contrib.sites.models import Site
from helpdesk.models import Queue, UserSettings
from pages import record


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


def prepare():
    Site.objects.get_or_create(id=1)
    UserSettings.objects.bulk_create(UserSettings(user=user) for user in User.objects.all())


record(task, pages, prepare)
