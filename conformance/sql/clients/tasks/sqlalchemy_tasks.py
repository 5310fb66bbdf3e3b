import sys

import pandas
import sqlalchemy as sa
from sqlalchemy import orm

engine = sa.create_engine(sys.argv[1].replace("postgres:", "postgresql+psycopg:"))
# DDL is not transactional in ThemisDB.
autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")

inspector = sa.inspect(engine)
print(inspector.get_schema_names(), sorted(inspector.get_table_names()), inspector.get_view_names())
print(sorted(inspector.get_sequence_names()), inspector.has_table("nothing"))
for table in ("authors", "books", "cheap"):
    print(table, inspector.get_table_comment(table), inspector.get_pk_constraint(table))
    for read in ("columns", "foreign_keys", "indexes", "unique_constraints", "check_constraints"):
        print(*getattr(inspector, f"get_{read}")(table), sep="\n")

reflected = sa.MetaData()
reflected.reflect(engine)
with engine.connect() as connection:
    print(connection.execute(sa.select(reflected.tables["books"].join(reflected.tables["authors"])).order_by("title")).all())


class Base(orm.DeclarativeBase):
    pass


class Shelf(Base):
    __tablename__ = "shelves"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    label: orm.Mapped[str] = orm.mapped_column(sa.String(20), index=True)
    boxes: orm.Mapped[list["Box"]] = orm.relationship(cascade="all, delete-orphan", order_by="Box.id")


class Box(Base):
    __tablename__ = "boxes"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    shelf_id: orm.Mapped[int] = orm.mapped_column(sa.ForeignKey("shelves.id"))
    weight: orm.Mapped[float | None]


Base.metadata.create_all(autocommit)
with orm.Session(engine) as session:
    session.add_all(Shelf(label=f"s{n}", boxes=[Box(weight=w / 2) for w in range(n)]) for n in range(4))
    session.commit()
    for load in (orm.joinedload, orm.selectinload, orm.subqueryload):
        shelves = session.scalars(sa.select(Shelf).options(load(Shelf.boxes)).order_by(Shelf.id).limit(3)).unique()
        print([(shelf.id, shelf.label, [box.weight for box in shelf.boxes]) for shelf in shelves])
        session.expunge_all()
    session.delete(session.get(Shelf, 4))
    print(session.execute(sa.select(Shelf.label, sa.func.sum(Box.weight)).join(Shelf.boxes, isouter=True).group_by(Shelf.label).order_by(Shelf.label)).all())
    session.commit()
Base.metadata.drop_all(autocommit)

frame = pandas.DataFrame({
    "n": range(500),
    "x": [None if n % 7 == 0 else n / 8 for n in range(500)],
    "Group Name": [f"g{n % 3}" for n in range(500)],
    "at": pandas.date_range("2024-01-01", periods=500, freq="h"),
})
for mode in ("fail", "replace", "append"):
    frame.to_sql("frame", autocommit, if_exists=mode)
print(pandas.read_sql('SELECT "Group Name", count(x), avg(x), max(at) FROM frame GROUP BY 1 ORDER BY 1', engine))
back = pandas.read_sql_table("frame", engine, index_col="index")
print(back.dtypes, back.sort_values("n").tail(3))
