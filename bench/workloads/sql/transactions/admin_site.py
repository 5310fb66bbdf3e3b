"""Uses Django's admin site, so that Django writes every statement.

admin_site.py URL creates the data. admin_site.py URL SECONDS prints the number of pages served.
"""

import random
import sys
import time
from urllib.parse import urlparse

import django
from django.apps import apps
from django.conf import settings
from django.contrib import admin
from django.core.management import call_command
from django.test import Client
from django.urls import path

USERS = 2000
GROUPS = 10

url = urlparse(sys.argv[1])
settings.configure(
    SECRET_KEY="benchmark",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF=__name__,
    STATIC_URL="/static/",
    INSTALLED_APPS=[
        f"django.contrib.{name}"
        for name in ("admin", "auth", "contenttypes", "sessions", "messages")
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "HOST": url.hostname,
            "PORT": url.port,
            "USER": url.username,
            "NAME": url.path[1:],
        }
    },
)
django.setup()
urlpatterns = [path("", admin.site.urls)]
User = apps.get_model("auth.User")
Group = apps.get_model("auth.Group")


def prepare():
    call_command("migrate")
    Group.objects.bulk_create(Group(name=f"group{n}") for n in range(GROUPS))
    User.objects.bulk_create(User(username=f"user{n:04}") for n in range(USERS))
    editor = User.objects.create(username="editor", is_staff=True)
    editor.user_permissions.set(apps.get_model("auth.Permission").objects.all())


def browse(seconds):
    client = Client()
    client.force_login(User.objects.get(username="editor"))
    users = list(User.objects.filter(is_staff=False).values_list("id", "username"))
    groups = list(Group.objects.values_list("id", flat=True))
    pages = 0
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        key, name = random.choice(users)
        form = {
            "username": name,
            "email": f"{pages}@example.org",
            "groups": random.sample(groups, 2),
            "date_joined_0": "2026-01-01",
            "date_joined_1": "12:00",
        }
        responses = [
            client.get("/auth/user/", {"q": name}),
            client.get(f"/auth/user/{key}/change/"),
            client.post(f"/auth/user/{key}/change/", form),
            client.get(f"/auth/user/{key}/history/"),
        ]
        assert [each.status_code for each in responses] == [200, 200, 302, 200], responses
        pages += len(responses)
    return pages


if len(sys.argv) > 2:
    print(browse(float(sys.argv[2])))
else:
    prepare()
