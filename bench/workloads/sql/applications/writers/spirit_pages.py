"""The pages of Spirit, a forum."""

import json
import sys

from migrate import set_up

task = json.loads(sys.argv[1])
# The private category of the generated data. The migrations insist on the default.
set_up("spirit", task["url"], ST_TOPIC_PRIVATE_CATEGORY_PK=30)

from pages import record
from spirit.category.models import Category
from spirit.topic.models import Topic


def first_from(rows, id):
    return rows.filter(id__gte=id).order_by("id").first().get_absolute_url()


def profile(part):
    return lambda d: f"/user/{part}{d['person']}/person/"


pages = {
    "active topics": lambda d: f"/?page={1 + d['item'] % 5}",
    "category": lambda d: first_from(Category.objects.visible(), d["project"]),
    "topic": lambda d: first_from(Topic.objects.visible(), d["item"]),
    "comments of a person": profile(""),
    "topics of a person": profile("topics/"),
    "likes of a person": profile("likes/"),
    "notifications": lambda d: "/topic/notification/",
    "new notifications": lambda d: "/topic/notification/unread/",
    "unread topics": lambda d: "/topic/unread/",
    "private topics": lambda d: "/topic/private/",
    "own private topics": lambda d: "/topic/private/author/",
    "dashboard": lambda d: "/st/admin/",
    "closed topics": lambda d: "/st/admin/topic/closed/",
    "people": lambda d: f"/st/admin/user/?page={1 + d['item'] % 5}",
}

record(task, pages)
