"""Creates tables, migrates them, and reads their definitions back."""

import os

import peewee
from playhouse.migrate import PostgresqlMigrator, migrate
from playhouse.reflection import generate_models, print_model

print(peewee.__version__)
db = peewee.PostgresqlDatabase(os.environ["PGDATABASE"])


class Person(db.Model):
    name = peewee.CharField(unique=True)
    visits = peewee.IntegerField(default=0, constraints=[peewee.Check("visits >= 0")])


class Pet(db.Model):
    owner = peewee.ForeignKeyField(Person, backref="pets", deferrable="INITIALLY DEFERRED")


db.create_tables([Person, Pet])
with db.atomic():
    Pet.create(owner=1)
    for _ in range(2):
        Person.insert(name="Ann").on_conflict(conflict_target=[Person.name], update={Person.visits: Person.visits + 1}).execute()
print([(each.name, each.visits, len(each.pets)) for each in peewee.prefetch(Person.select(), Pet)])
migrator = PostgresqlMigrator(db)
migrate(migrator.add_column("pet", "kind", peewee.TextField(default="cat", index=True)), migrator.rename_table("pet", "animal"))
for name, model in sorted(generate_models(db).items()):
    print_model(model)
    print(db.get_columns(name), db.get_indexes(name), db.get_foreign_keys(name))
