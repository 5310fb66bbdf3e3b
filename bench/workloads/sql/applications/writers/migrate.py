"""Runs the migrations of a Django application: migrate.py NAME URL."""

import sys
from importlib import import_module
from urllib.parse import urlparse

import django
from django.conf import settings
from django.core.management import call_command


def oscar():
    defaults = vars(import_module("oscar.defaults"))
    return {
        **{key: value for key, value in defaults.items() if key.isupper()},
        "INSTALLED_APPS": import_module("oscar").INSTALLED_APPS,
    }


def machina():
    parts = """forum forum_conversation forum_conversation.forum_attachments forum_conversation.forum_polls
        forum_feeds forum_moderation forum_search forum_tracking forum_member forum_permission"""
    apps = ["django.contrib.auth", "django.contrib.contenttypes", "mptt", "haystack", "machina"]
    return {"INSTALLED_APPS": apps + [f"machina.apps.{part}" for part in parts.split()]}


def helpdesk():
    """These settings also let it serve its pages."""
    parts = "admin auth contenttypes humanize messages sites staticfiles"
    processors = [
        "django.template.context_processors.request",
        "django.contrib.auth.context_processors.auth",
    ]
    return {
        "INSTALLED_APPS": [f"django.contrib.{part}" for part in parts.split()]
        + ["rest_framework", "helpdesk"],
        "HELPDESK_TEAMS_MODE_ENABLED": False,
        "DEBUG": True,
        "ALLOWED_HOSTS": ["*"],
        "ROOT_URLCONF": "helpdesk_urls",
        "SESSION_ENGINE": "django.contrib.sessions.backends.signed_cookies",
        "MIDDLEWARE": [
            "django.contrib.sessions.middleware.SessionMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
            "django.contrib.messages.middleware.MessageMiddleware",
        ],
        "TEMPLATES": [
            {
                "BACKEND": "django.template.backends.django.DjangoTemplates",
                "APP_DIRS": True,
                "OPTIONS": {"context_processors": processors},
            }
        ],
    }


def set_up(name, address):
    url = urlparse(address)
    settings.configure(
        **{"oscar": oscar, "machina": machina, "helpdesk": helpdesk}[name](),
        SECRET_KEY="unused",
        SITE_ID=1,
        STATIC_URL="/static/",
        HAYSTACK_CONNECTIONS={
            "default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}
        },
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


if __name__ == "__main__":
    set_up(*sys.argv[1:])
    call_command("migrate", verbosity=0, skip_checks=True)
