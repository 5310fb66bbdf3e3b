"""Migrates Django's own applications and a shop, and uses the admin, inspectdb and fixtures."""

import io
import json
import os
import pathlib
import sys
from urllib.parse import urlparse

import django
from django.conf import settings
from django.core.management import call_command

MODELS = """
from django.db import models

class Author(models.Model):
    name = models.CharField(max_length=40, unique=True)

class Book(models.Model):
    author = models.ForeignKey(Author, models.CASCADE)
    title = models.CharField(max_length=80, db_index=True, db_comment="as printed")
    price = models.DecimalField(max_digits=6, decimal_places=2, db_default=0)
    position = models.PositiveIntegerField()
    facts = models.JSONField(default=dict)

    class Meta:
        constraints = [models.UniqueConstraint(fields=["position"], name="shelf", deferrable=models.Deferrable.DEFERRED)]
"""
urlpatterns = []


def configure():
    pathlib.Path("shop").mkdir()
    pathlib.Path("shop/models.py").write_text(MODELS)
    sys.path.append(os.getcwd())
    url = urlparse(os.environ["DATABASE_URL"])
    address = {"HOST": url.hostname, "PORT": url.port, "USER": url.username, "NAME": url.path[1:]}
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **address}},
        INSTALLED_APPS=["shop"] + [f"django.contrib.{name}" for name in "admin auth contenttypes sessions messages postgres".split()],
        MIDDLEWARE=[
            "django.contrib.sessions.middleware.SessionMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
            "django.contrib.messages.middleware.MessageMiddleware",
        ],
        TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
        ROOT_URLCONF="__main__",
        SECRET_KEY="test",
        STATIC_URL="/static/",
        ALLOWED_HOSTS=["*"],
    )
    django.setup()


def main():
    from django.contrib import admin
    from django.contrib.auth.models import User
    from django.db import IntegrityError, transaction
    from django.db.models import F
    from django.test import Client
    from django.urls import path
    from shop.models import Author, Book

    print(django.get_version())
    call_command("makemigrations", "shop", verbosity=0)
    call_command("migrate")
    # The books precede their author.
    books = [{"model": "shop.book", "pk": n, "fields": {"author": 7, "title": f"T{n}", "position": n, "facts": {"n": n}}} for n in (1, 2)]
    pathlib.Path("books.json").write_text(json.dumps([*books, {"model": "shop.author", "pk": 7, "fields": {"name": "Ann"}}]))
    call_command("loaddata", "books.json")
    print(Author.objects.create(name="Bob").pk, Book.objects.update(position=3 - F("position")))
    print(list(Book.objects.filter(facts__n__gt=1).values_list("title", "position", "author__name").iterator()))
    try:
        with transaction.atomic():
            Book.objects.create(author_id=99, title="Lost", position=9)
            print("not checked yet")
    except IntegrityError as error:
        print(error)

    admin.site.register([Author, Book])
    urlpatterns.append(path("admin/", admin.site.urls))
    client = Client()
    client.force_login(User.objects.create_superuser("root"))
    for page in ("shop/book/", "shop/book/1/change/", "auth/user/?q=ro"):
        print(client.get(f"/admin/{page}").status_code)
    print(client.post("/admin/shop/author/7/delete/", {"post": "yes"}).status_code, Book.objects.count())

    models = io.StringIO()
    call_command("inspectdb", stdout=models)
    print(models.getvalue())
    call_command("flush", interactive=False)
    call_command("migrate", "shop", "zero")


configure()
main()
