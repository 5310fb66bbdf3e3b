"""Gets a `Task` as its argument, and writes a `Recording` to the task's file. See ../statements.ts."""

import json
import sys
from pathlib import Path

import psycopg
from sqlalchemy import (
    BigInteger,
    Boolean,
    Column,
    ForeignKey,
    Text,
    create_engine,
    event,
    func,
    select,
)
from sqlalchemy.orm import (
    Session,
    declarative_base,
    joinedload,
    relationship,
    selectinload,
    subqueryload,
)

task = json.loads(sys.argv[1])
engine = create_engine(
    task["url"].replace("postgres:", "postgresql+psycopg:"),
    paramstyle="numeric_dollar",
    connect_args={"cursor_factory": psycopg.RawCursor},
)
Base = declarative_base()


def define(part, **targets):
    fields = {}
    for column in task["models"][part]["columns"]:
        field, name = column["field"], column["name"]
        target = targets.get(field.removesuffix("Id"))
        if target is None:
            kind = {"bool": Boolean, "int": BigInteger}.get(column["type"].rstrip("248"), Text)
            fields[field] = Column(name, kind, primary_key=field == "id")
        else:
            fields[field] = Column(name, ForeignKey(target.id))
            fields[field.removesuffix("Id")] = relationship(target, backref=f"{part}_set")
    return type(part, (Base,), {"__tablename__": task["models"][part]["table"], **fields})


Person, Project = define("person"), define("project")
Member = define("member", person=Person, project=Project)
Item = define("item", project=Project, author=Person)
Reply = define("reply", item=Item, author=Person)
Base.registry.configure()
page = select(Item).order_by(Item.created.desc()).limit(20)


def of_project(d):
    return page.where(Item.projectId == d["project"])


def ranked(d):
    rank = func.row_number().over(partition_by=Item.projectId, order_by=Item.created.desc())
    projects = select(Member.projectId).where(Member.personId == d["person"])
    rows = select(Item.id, rank.label("rank")).where(Item.projectId.in_(projects)).subquery()
    return select(rows).where(rows.c.rank <= 3).order_by(rows.c.id)


def with_totals(d):
    totals = select(Reply.itemId, func.count().label("replies")).group_by(Reply.itemId).subquery()
    return of_project(d).add_columns(totals.c.replies).outerjoin(totals)


requests = {
    "item with replies": lambda d: (
        select(Item)
        .where(Item.id == d["item"])
        .options(joinedload(Item.reply_set).joinedload(Reply.author))
    ),
    "newest items": lambda d: page.where(Item.state == d["state"]).options(
        joinedload(Item.project), joinedload(Item.author)
    ),
    "joined replies": lambda d: of_project(d).options(joinedload(Item.reply_set)),
    "replies by IN": lambda d: of_project(d).options(selectinload(Item.reply_set)),
    "replies by subquery": lambda d: page.where(Item.authorId == d["person"]).options(
        subqueryload(Item.reply_set)
    ),
    "count": lambda d: select(func.count()).select_from(of_project(d).limit(None).subquery()),
    "page by key": lambda d: (
        select(Reply).where(Reply.id < d["item"]).order_by(Reply.id.desc()).limit(100)
    ),
    "answered by a person": lambda d: page.where(Item.reply_set.any(Reply.authorId == d["person"])),
    "own or shared": lambda d: page.where(
        (Item.authorId == d["person"])
        | Item.project.has(Project.member_set.any(Member.personId == d["person"]))
    ),
    "by the name of a project": lambda d: page.where(
        Item.project.has(Project.name.startswith(d["word"]))
    ),
    "replies to a person": lambda d: (
        select(Reply)
        .join(Reply.item)
        .where(Item.authorId == d["person"])
        .order_by(Reply.created.desc())
        .limit(20)
    ),
    "count of unanswered": lambda d: (
        select(func.count())
        .select_from(Item)
        .where(Item.state == d["state"], ~Item.reply_set.any())
    ),
    "three of each project": ranked,
    "counts of replies": with_totals,
}

sent = []


@event.listens_for(engine, "before_cursor_execute")
def note(_connection, _cursor, text, values, *_):
    sent.append({"text": text, "values": list(values)})


engine.connect().close()
recording = {name: [] for name in requests}
for name, request in requests.items():
    for draw in task["draws"]:
        sent.clear()
        with Session(engine) as session:
            session.execute(request(draw)).unique().all()
        recording[name].append(list(sent))
Path(task["output"]).write_text(json.dumps(recording))
