"""Runs the migrations of a Django application: migrate.py NAME URL."""

import sys
from importlib import import_module
from urllib.parse import urlparse

import django
from django.conf import settings
from django.core.management import call_command

name, url = sys.argv[1], urlparse(sys.argv[2])
if name == "oscar":
    defaults = vars(import_module("oscar.defaults"))
    apps = import_module("oscar").INSTALLED_APPS
else:
    defaults = {}
    parts = """forum forum_conversation forum_conversation.forum_attachments forum_conversation.forum_polls
        forum_feeds forum_moderation forum_search forum_tracking forum_member forum_permission"""
    apps = ["django.contrib.auth", "django.contrib.contenttypes", "mptt", "haystack", "machina"]
    apps += [f"machina.apps.{part}" for part in parts.split()]

settings.configure(
    **{key: value for key, value in defaults.items() if key.isupper()},
    INSTALLED_APPS=apps,
    SECRET_KEY="unused",
    SITE_ID=1,
    STATIC_URL="/static/",
    HAYSTACK_CONNECTIONS={"default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}},
    CACHES={
        cache: {"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}
        for cache in ("default", "machina_attachments")
    },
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
call_command("migrate", verbosity=0, skip_checks=True)
