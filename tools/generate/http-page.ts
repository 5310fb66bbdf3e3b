import { version } from '@themisdb/protocol';
import { exampleOf } from './http-examples.ts';
import { errorsOf, openApiOf } from '../../packages/server/src/http/routes/admin/openapi.ts';
import { permissions } from '@themisdb/database';
import type { Route } from '../../packages/server/src/http/routing/route.ts';
import { requiresSignature } from '../../packages/server/src/http/routing/signed.ts';

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly description?: string;
}

interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly description?: string;
  readonly schema: Schema;
}

type Content = Readonly<Record<string, { readonly schema: Schema }>>;

interface Operation {
  readonly parameters: readonly Parameter[];
  readonly requestBody?: { readonly content: Content; readonly required: boolean };
  readonly responses: Readonly<Record<string, { description: string; content?: Content }>>;
}

interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** docs/reference/http.md, from the route table. */
export function httpPage(routes: readonly Route[]): string {
  const document = openApiOf(routes, version) as unknown as Document;
  const operationOf = ({ method, path }: Route): Operation =>
    document.paths[path]![method.toLowerCase()]!;
  const common = commonParameters(routes.map(operationOf));
  const out = [intro, '## Common parameters\n', parameterList(common)];
  for (const tag of new Set(routes.map((route) => route.tag))) {
    out.push(`## ${titleOf(tag)}\n`);
    const firstWithText = new Map<string, Route>();
    for (const route of routes.filter((candidate) => candidate.tag === tag)) {
      const text = routeText(route, operationOf(route), common);
      const twin = firstWithText.get(text);
      out.push(`### ${route.method} ${route.path}\n`);
      if (twin === undefined) {
        firstWithText.set(text, route);
        out.push(text);
      } else out.push(`The same as \`${twin.method} ${twin.path}\`.\n`);
      const example = exampleOf(route);
      if (example !== undefined) out.push(`\`\`\`sh\n${example}\n\`\`\`\n`);
    }
  }
  out.push(
    '## Shapes\n',
    '`?` marks an optional field; `…` means that additional fields are possible.\n',
  );
  // A long type or comment of a field stands only in the first shape that has it.
  const firstShapes = new Map<string, string>();
  for (const [name, schema] of Object.entries(document.components.schemas)) {
    out.push(`**${name}**${schema.description ? `: ${schema.description}` : ''}\n`);
    const shape = shapeOf(schema, '', false)
      .replaceAll(/(?<=^ {2}(\w+)\??: )[^;\n]{100,}/gm, (type, field: string) => {
        const first = firstShapes.get(type);
        if (first === undefined) firstShapes.set(type, `${name}["${field}"]`);
        return first ?? type;
      })
      .replaceAll(/(?<=; \/\/ ).{50,}/g, (comment) => {
        if (!firstShapes.has(comment)) firstShapes.set(comment, name);
        return firstShapes.get(comment) === name ? comment : `As in ${firstShapes.get(comment)}.`;
      });
    out.push('```ts\n' + shape + '\n```\n');
  }
  out.push('## Permissions\n', table(['Permission', 'Allows'], Object.entries(permissions)));
  return out.join('\n');
}

const intro = `# HTTP reference

<!-- Generated from the route table by \`UPDATE_DOCS=1 npx vitest run tools/generate\`. -->

\`GET /openapi.json\` describes the same routes for tools. Bodies are strict JSON (RFC 8259): duplicate keys, lone surrogates and
integers that would be rounded are rejected. Errors are problem documents (RFC 9457) with a stable
\`error.code\`; [errors.md](errors.md) lists the codes.

All routes accept the headers \`X-Themis-Namespace\` (default \`default\`), \`X-Request-Id\` (echoed in the response and
logged) and \`X-Request-Timeout\` (in milliseconds). On a secured server, those marked *Signed* need an operator's signature.

In a cluster, every response to an authenticated client has the leader's address in \`X-Themis-Leader\`, and a commit token that
covers the request's reads and writes in \`X-Themis-Commit-Token\`. See [three nodes](../how-to/three-nodes.md).
`;

const universalHeaders = new Set(['X-Themis-Namespace', 'X-Request-Id', 'X-Request-Timeout']);
/** A parameter that this many routes share is described only once. */
const commonUsesMin = 4;

/** Returns the parameters that many routes have in the same words. No two of them have the same name. */
function commonParameters(operations: readonly Operation[]): Parameter[] {
  const all = operations.flatMap(({ parameters }) => parameters);
  const byName = new Map<string, Parameter>();
  for (const parameter of all) {
    const uses = all.filter((other) => isSame(other, parameter)).length;
    if (uses >= commonUsesMin && !byName.has(parameter.name)) byName.set(parameter.name, parameter);
  }
  return [...byName.values()].filter(({ name }) => !universalHeaders.has(name));
}

function isSame(a: Parameter, b: Parameter): boolean {
  return a.name === b.name && a.in === b.in && a.description === b.description;
}

function parameterList(parameters: readonly Parameter[]): string {
  return parameters
    .map(({ name, in: place, schema, description }) => {
      const meaning = description === undefined ? '' : `: ${description}`;
      return `- \`${name}\` (${place}, \`${shapeOf(schema, '')}\`)${meaning}\n`;
    })
    .join('');
}

function titleOf(tag: string): string {
  return `${tag[0]!.toUpperCase()}${tag.slice(1)}`;
}

function routeText(route: Route, operation: Operation, common: readonly Parameter[]): string {
  const out = [route.summary + '\n'];
  if (route.description !== undefined) out.push(route.description + '\n');
  const parameters = operation.parameters.filter(({ name }) => !universalHeaders.has(name));
  const shared = parameters.filter((each) => common.some((other) => isSame(each, other)));
  const own = parameters.filter((each) => !shared.includes(each));
  if (own.length > 0) out.push(parameterList(own));
  if (shared.length > 0) {
    const names = shared.map(({ name }) => `\`${name}\``);
    out.push(`[Parameters](#common-parameters): ${names.join(', ')}.\n`);
  }
  const { requestBody } = operation;
  if (requestBody !== undefined) {
    const types = Object.keys(requestBody.content);
    const [content] = Object.values(requestBody.content);
    const optional = requestBody.required ? '' : ' (optional)';
    const formats = types.join() === 'application/json' ? '' : ` as ${types.join(' or ')}`;
    out.push(`Body${optional}: \`${shapeOf(content!.schema, '')}\`${formats}.\n`);
  }
  if (own.length > 0 && shared.length === 0 && requestBody === undefined) out.push('Responses:\n');
  for (const status of Object.keys(route.responses)) {
    const { description, content } = operation.responses[status]!;
    const shape = content?.['application/json']?.schema;
    const types = Object.keys(content ?? {}).filter((type) => type !== 'application/json');
    const also = types.length > 0 ? ` (${types.join(', ')})` : '';
    out.push(
      `- **${status}** ${description}${also}${shape === undefined ? '' : ` \`${shapeOf(shape, '')}\``}`,
    );
  }
  const codes = errorsOf(route).filter((code) => route.errors.includes(code));
  if (codes.length > 0) out.push(`\nErrors: ${codes.join(', ')}.`);
  const signed = requiresSignature(route) ? ' [Signed](signed-requests.md).' : '';
  out.push(`\nPermission: \`${route.permission}\`.${signed}\n`);
  return out.join('\n');
}

/** Formats a schema in TypeScript notation. */
function shapeOf(schema: Schema, indent: string, onOneLine = true): string {
  if (schema.$ref !== undefined) return schema.$ref.split('/').at(-1)!;
  if (schema.const !== undefined) return JSON.stringify(schema.const);
  if (schema.enum !== undefined)
    return schema.enum.map((value) => JSON.stringify(value)).join(' | ');
  if (schema.anyOf !== undefined) {
    return schema.anyOf.map((option) => shapeOf(option, indent)).join(' | ');
  }
  if (schema.items !== undefined) {
    const item = shapeOf(schema.items, indent);
    return item.includes(' | ') ? `(${item})[]` : `${item}[]`;
  }
  if (schema.properties !== undefined) return objectShape(schema, indent, onOneLine);
  if (schema.type === 'integer') return 'integer';
  return schema.type ?? 'any';
}

function objectShape(schema: Schema, indent: string, onOneLine: boolean): string {
  const required = new Set(schema.required);
  const fields = Object.entries(schema.properties!).map(([name, field]) => {
    const text = `${name}${required.has(name) ? '' : '?'}: ${shapeOf(field, `${indent}  `)}`;
    return onOneLine || field.description === undefined ? text : `${text}; // ${field.description}`;
  });
  if (onOneLine) return `{ ${fields.join(', ')} }`;
  return `{\n${fields.map((field) => `${indent}  ${field}`).join('\n')}\n${indent}}`;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `${'|---'.repeat(head.length)}|`, ...rows.map(line), ''].join('\n');
}
