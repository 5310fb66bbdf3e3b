import sys
import tempfile
from pathlib import Path

import sqlalchemy as sa
from alembic import command
from alembic.autogenerate import compare_metadata
from alembic.config import Config
from alembic.migration import MigrationContext

ENVIRONMENT = """
from alembic import context

with context.config.attributes["engine"].connect() as connection:
    context.configure(connection=connection)
    with context.begin_transaction():
        context.run_migrations()
"""
UPGRADES = [
    """
    op.create_table(
        "reviews",
        sa.Column("id", sa.Integer, primary_key=True),
        sa.Column("book", sa.BigInteger, sa.ForeignKey("books.id"), nullable=False, index=True),
        sa.Column("verdict", sa.Enum("poor", "good", name="verdict"), server_default="good"),
    )
    op.execute("INSERT INTO reviews (book) SELECT id FROM books")
    """,
    """
    op.add_column("reviews", sa.Column("stars", sa.Integer, nullable=False, server_default="3"))
    op.alter_column("reviews", "stars", type_=sa.SmallInteger)
    op.rename_table("authors", "writers")
    """,
    # The last step fails, so nothing of this migration may remain.
    """
    op.create_table("never", sa.Column("id", sa.Integer, primary_key=True))
    op.drop_column("reviews", "verdict")
    op.execute("DELETE FROM books WHERE id > 5")
    op.create_unique_constraint("one_of_each", "reviews", ["stars"])
    """,
]

engine = sa.create_engine(sys.argv[1].replace("postgres://", "postgresql+psycopg://"))


def show():
    inspector = sa.inspect(engine)
    print(sorted(inspector.get_table_names()), [(each["name"], each["labels"]) for each in inspector.get_enums()])
    print([(each["name"], repr(each["type"]), each["default"]) for each in inspector.get_columns("reviews")])
    with engine.connect() as connection:
        print(connection.execute(sa.text("SELECT version_num, book FROM alembic_version, reviews ORDER BY 2")).all())


with tempfile.TemporaryDirectory() as folder:
    Path(folder, "versions").mkdir()
    Path(folder, "env.py").write_text(ENVIRONMENT)
    for n, body in enumerate(UPGRADES, 1):
        previous = f"r{n - 1}" if n > 1 else None
        head = f"import sqlalchemy as sa\nfrom alembic import op\nrevision, down_revision = 'r{n}', {previous!r}\n"
        Path(folder, "versions", f"r{n}.py").write_text(f"{head}def upgrade():{body}")
    config = Config(attributes={"engine": engine})
    config.set_main_option("script_location", folder)
    command.upgrade(config, "r2")
    show()
    try:
        command.upgrade(config, "head")
    except sa.exc.IntegrityError as error:
        print(error.orig.sqlstate)
    show()

metadata = sa.MetaData()
metadata.reflect(engine, only=["writers", "books", "reviews"])
metadata.tables["reviews"].append_column(sa.Column("note", sa.Text))
with engine.connect() as connection:
    print([(change[0], change[-1].name) for change in compare_metadata(MigrationContext.configure(connection), metadata)])
