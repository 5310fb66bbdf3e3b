mkdir shop && touch shop/__init__.py
cat >settings.py <<'END'
import os
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}}
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "pgtrigger", "pghistory", "shop"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
PGHISTORY_APPEND_ONLY = True
END
cat >shop/models.py <<'END'
import pghistory, pgtrigger
from django.contrib.postgres.search import SearchVectorField
from django.db import models

@pghistory.track(exclude=["words"])
class Post(models.Model):
    title = models.TextField()
    state = models.CharField(max_length=9, default="draft")
    is_active = models.BooleanField(default=True)
    words = SearchVectorField(null=True)
    class Meta:
        triggers = [
            pgtrigger.FSM(name="states", field="state", transitions=[("draft", "public")]),
            pgtrigger.SoftDelete(name="soft", field="is_active"),
            pgtrigger.ReadOnly(name="fixed", fields=["title"]),
            pgtrigger.UpdateSearchVector(name="words", vector_field="words", document_fields=["title"]),
        ]

@pghistory.track(pghistory.InsertEvent(), pghistory.UpdateEvent(), pghistory.DeleteEvent(), level=pghistory.Statement)
class Stock(models.Model):
    count = models.IntegerField()
    class Meta:
        triggers = [pgtrigger.Protect(name="late", when=pgtrigger.After, operation=pgtrigger.Insert,
                                      timing=pgtrigger.Deferred, condition=pgtrigger.Q(new__count__lt=0))]
END
manage() { "$PROGRAMS/workers/bin/python" -m django "$@" --settings settings; }
"$PROGRAMS/workers/bin/python" -c 'import pghistory; print(pghistory.__version__)'
manage makemigrations shop -v 0
manage migrate
manage shell -v 0 -c "$(
  cat <<'END'
import pghistory, pgtrigger
from django.core.management import call_command
from pghistory.models import Events
from shop.models import Post, Stock
with pghistory.context(user="ann"):
    Post.objects.create(title="Running dogs")
    Post.objects.update(state="public")
for change in ['Post.objects.update(state="draft")', 'Post.objects.update(title="x")', 'Stock.objects.create(count=-1)']:
    try:
        eval(change)
    except Exception as error:
        print(type(error), str(error).splitlines()[0])
with pgtrigger.ignore("shop.Post:fixed"):
    Post.objects.update(title="Sleeping cats")
print(Post.objects.all().delete(), list(Post.objects.values()))
Stock.objects.bulk_create([Stock(count=1), Stock(count=2)])
Stock.objects.update(count=2)
Stock.objects.all().delete()
print(*sorted(map(str, Events.objects.values_list("pgh_label", "pgh_data", "pgh_diff", "pgh_context"))), sep="\n")
for command in ["disable", "ls", "enable", "prune", "ls"]:
    call_command("pgtrigger", command)
END
)"
manage migrate shop zero
