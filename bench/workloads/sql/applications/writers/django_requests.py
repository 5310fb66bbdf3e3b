"""Gets a `Task` as its argument, and writes a `Recording` to the task's file. See ../statements.ts."""

import json
import sys
from pathlib import Path
from urllib.parse import urlparse

import django
from django.conf import settings
from django.db import connection, models
from django.db.models import Count, Exists, Max, OuterRef, Q, Subquery

task = json.loads(sys.argv[1])
url = urlparse(task["url"])
database = {"HOST": url.hostname, "PORT": url.port, "USER": url.username, "NAME": url.path[1:]}
settings.configure(
    DEBUG=True,
    INSTALLED_APPS=["__main__"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **database}},
)
django.setup()


def define(part, **targets):
    fields = {}
    for column in task["models"][part]["columns"]:
        name, stored = column["field"].removesuffix("Id"), column["name"]
        if name in targets:
            fields[name] = models.ForeignKey(targets[name], models.CASCADE, db_column=stored)
        elif column["type"] == "bool":
            fields[name] = models.BooleanField(db_column=stored)
        elif column["type"].startswith("int"):
            fields[name] = models.BigIntegerField(db_column=stored, primary_key=name == "id")
        else:
            fields[name] = models.TextField(db_column=stored)
    meta = type("Meta", (), {"db_table": task["models"][part]["table"]})
    return type(part, (models.Model,), {"__module__": __name__, "Meta": meta, **fields})


Person, Project = define("person"), define("project")
Member = define("member", person=Person, project=Project)
Item = define("item", project=Project, author=Person)
Reply = define("reply", item=Item, author=Person)
items = Item.objects.order_by("-created")
replies = Reply.objects.filter(item=OuterRef("pk"))


def of_project(d):
    return items.filter(project=d["project"])


def involving(d):
    return items.filter(Q(author=d["person"]) | Exists(replies.filter(author=d["person"])))


requests = {
    "item": lambda d: items.select_related("project", "author").filter(pk=d["item"]),
    "replies": lambda d: (
        Reply.objects.filter(item=d["item"]).select_related("author").order_by("created")
    ),
    "newest items": lambda d: items.filter(state=d["state"]).select_related("project", "author")[
        :20
    ],
    "prefetched replies": lambda d: of_project(d).prefetch_related("reply_set")[:20],
    "page by offset": lambda d: items.select_related("author")[d["offset"] : d["offset"] + 20],
    "count": lambda d: [items.filter(state=d["state"]).count()],
    "exists": lambda d: [Member.objects.filter(person=d["person"], project=d["project"]).exists()],
    "counts of replies": lambda d: of_project(d).annotate(replies=Count("reply"))[:20],
    "last reply": lambda d: of_project(d).annotate(
        last=Subquery(replies.order_by("-created").values("id")[:1])
    )[:20],
    "involving a person": lambda d: involving(d)[:20],
    "count involving a person": lambda d: [involving(d).count()],
    "answered by a person": lambda d: items.filter(reply__author=d["person"]).distinct()[:20],
    "not answered by a person": lambda d: of_project(d).exclude(reply__author=d["person"])[:20],
    "unanswered": lambda d: of_project(d).filter(reply__isnull=True)[:20],
    "feed": lambda d: items.filter(project__member__person=d["person"])[:20],
    "search": lambda d: items.filter(
        Q(title__icontains=d["word"]) | Q(author__name__istartswith=d["word"])
    )[:20],
    "projects with totals": lambda d: (
        Project.objects.filter(member__person=d["person"])
        .annotate(items=Count("item"), last=Max("item__created"))
        .order_by("id")
    ),
}

recording = {name: [] for name in requests}
for name, request in requests.items():
    for draw in task["draws"]:
        connection.queries_log.clear()
        list(request(draw))
        recording[name].append([{"text": each["sql"], "values": []} for each in connection.queries])
Path(task["output"]).write_text(json.dumps(recording))
