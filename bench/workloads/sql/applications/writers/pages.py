"""Requests the pages of a Django application, and writes a `Recording` of its own queries. See ../statements.ts."""

import json
import re
from pathlib import Path

from django.contrib.auth.models import User
from django.db import connection, transaction
from django.test import Client


def queries_of(path, person):
    client = Client()
    client.force_login(User.objects.get(id=person))
    connection.queries_log.clear()
    status = client.get(path).status_code
    assert status == 200, f"{path} answered {status}"
    return [each["sql"] for each in connection.queries if each["sql"].startswith("SELECT")]


def record(task, pages, prepare=lambda: None):
    """`prepare` lets the pages load. No change is committed, so that both servers keep the same data."""
    transaction.set_autocommit(False)
    people = [draw["person"] for draw in task["draws"]]
    User.objects.filter(id__in=people).update(is_active=True, is_staff=True, is_superuser=True)
    prepare()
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
