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


def with_pages(name, apps, middleware=(), processors=()):
    """These settings also let an application serve its pages."""
    parts = "admin auth contenttypes humanize messages sites staticfiles"
    processors = [
        "django.template.context_processors.request",
        "django.contrib.auth.context_processors.auth",
        *processors,
    ]
    return {
        "INSTALLED_APPS": [f"django.contrib.{part}" for part in parts.split()] + apps,
        "DEBUG": True,
        "ALLOWED_HOSTS": ["*"],
        "ROOT_URLCONF": f"{name}_urls",
        "SESSION_ENGINE": "django.contrib.sessions.backends.signed_cookies",
        "MIDDLEWARE": [
            "django.contrib.sessions.middleware.SessionMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
            "django.contrib.messages.middleware.MessageMiddleware",
            *middleware,
        ],
        "TEMPLATES": [
            {
                "BACKEND": "django.template.backends.django.DjangoTemplates",
                "APP_DIRS": True,
                "OPTIONS": {"context_processors": processors},
            }
        ],
    }


def helpdesk():
    apps = ["rest_framework", "helpdesk"]
    return {**with_pages("helpdesk", apps), "HELPDESK_TEAMS_MODE_ENABLED": False}


def spirit():
    parts = """core admin search user user.admin user.auth category category.admin topic topic.admin
        topic.favorite topic.moderate topic.notification topic.private topic.unread comment
        comment.bookmark comment.flag comment.flag.admin comment.history comment.like comment.poll"""
    apps = [f"spirit.{part}" for part in parts.split()] + ["djconfig", "haystack"]
    middleware = ["djconfig.middleware.DjConfigMiddleware"]
    given = with_pages("spirit", apps, middleware, ["djconfig.context_processors.config"])
    return {**given, "ST_SITE_URL": "http://localhost/"}


def set_up(name, address, **further):
    url = urlparse(address)
    settings.configure(
        **{"oscar": oscar, "machina": machina, "helpdesk": helpdesk, "spirit": spirit}[name](),
        **further,
        SECRET_KEY="unused",
        SITE_ID=1,
        STATIC_URL="/static/",
        HAYSTACK_CONNECTIONS={
            "default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}
        },
        CACHES={
            cache: {"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}
            for cache in ("default", "machina_attachments", "st_rate_limit")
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
