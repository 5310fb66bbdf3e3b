// Decides which statements do not count: those that use a feature that ThemisDB leaves out by design, and those that
// depend on such a statement.
import { loadSqlParser } from '../../../packages/sql/dist/index.js';

const parser = await loadSqlParser();

/** The messages with which these features are refused. Any other refusal counts as a failure. */
const byDesign = new RegExp(
  [
    '^((CREATE|ALTER|DROP|COMMENT ON) (EVENT TRIGGER|RULE|LANGUAGE)|LANGUAGE )',
    'INHERIT|column privilege',
    'range (or base )?type|inheritance|on a view|CHECK OPTION',
    'an exclusion constraint|prepared transaction|scroll|backward|COPY with a file',
    'type _?(point|line|lseg|box|path|polygon|circle|money|xml|\\w+multirange|any\\w*range)\\b',
    'function (point|line|lseg|box|path|polygon|circle|\\w*multirange)\\(|XML',
    'setting DateStyle',
  ].join('|'),
);

export function isRefusedByDesign({ sqlstate, message }) {
  // The second is the error for a cursor without SCROLL, as which every cursor counts here.
  return (
    (sqlstate === '0A000' && byDesign.test(message)) || message === 'cursor can only scan forward'
  );
}

function walk(tree, visit) {
  if (typeof tree !== 'object' || tree === null) return;
  visit(tree);
  for (const child of Object.values(tree)) walk(child, visit);
}

const last = (names) => names?.at(-1)?.String?.sval;

/** The relations and types, and the functions and operators, that a tree names. */
function namesIn(tree) {
  const names = [];
  walk(
    tree,
    ({
      relname,
      names: type,
      typeName,
      funcname,
      kind,
      name,
      objname,
      objects,
      removeType,
      TypeCast,
    }) => {
      if (last(TypeCast?.typeName.names) === 'regclass')
        names.push(TypeCast.arg.A_Const?.sval?.sval);
      names.push(relname, last(type), Array.isArray(typeName) ? last(typeName) : undefined);
      if (funcname ?? objname) names.push(`${last(funcname ?? objname)}()`);
      if (kind === 'AEXPR_OP') names.push(`${last(name)}()`);
      if (removeType === 'OBJECT_TRIGGER') names.push(last(objects[0].List.items.slice(0, -1)));
      else if (removeType) names.push(...objects.map((each) => last(each.List?.items)));
    },
  );
  return names.filter((name) => name !== undefined);
}

/** The objects that a statement creates or changes. */
function targetsOf(tree) {
  const [[type, body]] = Object.entries(tree);
  const targets = [];
  walk(tree, (node) => {
    const write = node.InsertStmt ?? node.UpdateStmt ?? node.DeleteStmt ?? node.MergeStmt;
    targets.push(
      write?.relation.relname,
      node.intoClause?.rel.relname,
      node.PartitionCmd?.name.relname,
    );
  });
  if (type === 'IndexStmt') return [body.idxname];
  if (
    /^(Select|Explain|Lock|Vacuum|Grant)Stmt$/.test(type) ||
    (type === 'CopyStmt' && !body.is_from)
  )
    return targets;
  const relations = [
    body.relation,
    body.view,
    body.typevar,
    body.table,
    body.into?.rel,
    body.sequence,
  ];
  const parents = (body.inhRelations ?? []).map(({ RangeVar }) => RangeVar);
  const routine = last(body.funcname ?? body.defnames);
  return [
    ...targets,
    ...[...relations, ...parents].map((each) => each?.relname),
    type === 'RenameStmt' && body.subname === undefined ? body.newname : undefined,
    last(body.domainname ?? (body.kind === 'OBJECT_TYPE' ? body.defnames : body.typeName)),
    // An overload of a common operator is reached only through a type that is missing too.
    routine !== undefined && !/^\W\W?$/.test(routine) ? `${routine}()` : undefined,
    /^(Prepare|DeclareCursor|Fetch)Stmt$/.test(type)
      ? `${body.name ?? body.portalname};`
      : undefined,
  ];
}

/** The objects that ThemisDB lacks, or has in another state, because of a refusal by design. */
export class Exclusions {
  #missing = new Set();
  #atBegin = new Set();

  /** Returns the reason why a statement does not count, or undefined. */
  reasonFor(text, ours, theirs) {
    let tree;
    try {
      tree = parser.parse(text)[0]?.tree;
    } catch {
      return undefined;
    }
    if (tree === undefined) return undefined;
    const [[type, body]] = Object.entries(tree);
    const succeeded = theirs.sqlstate === undefined;
    if (/BEGIN|START/.test(body.kind)) this.#atBegin = new Set(this.#missing);
    if (type === 'TransactionStmt' && theirs.tag === 'ROLLBACK' && !body.savepoint_name)
      this.#missing = new Set(this.#atBegin);
    const targets = targetsOf(tree).filter((name) => name !== undefined);
    // A new object replaces one that was dropped, perhaps by a cascade.
    const isNew =
      /^(Create(TableAs|Seq|Enum)?|Index|View|Prepare|DeclareCursor)Stmt$/.test(type) &&
      body.inhRelations === undefined;
    if (isNew && succeeded) for (const name of targets) this.#missing.delete(name);
    const names = [...namesIn(tree), `${body.name ?? body.portalname};`];
    const isRefused = isRefusedByDesign(ours);
    const dependsOnRefused = names.some((name) => this.#missing.has(name));
    if (!isRefused && !dependsOnRefused) return undefined;
    if (succeeded && type === 'DropStmt' && body.removeType !== 'OBJECT_TRIGGER')
      for (const name of names) this.#missing.delete(name);
    else if (succeeded) for (const name of targets) this.#missing.add(name);
    return isRefused ? 'refused' : 'dependent';
  }
}
