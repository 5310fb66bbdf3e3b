import module from 'node:module';
import { fileURLToPath } from 'node:url';

interface ResolveContext {
  readonly parentURL?: string | undefined;
  readonly conditions: Iterable<string>;
}

type Resolve = (specifier: string, context: ResolveContext) => object;

/** The functions of `node:module` that Node 20 lacks. */
interface NewerModule {
  enableCompileCache(folder: string): unknown;
  flushCompileCache(): void;
  registerHooks(hooks: {
    resolve(specifier: string, context: ResolveContext, next: Resolve): object;
  }): { deregister(): void };
}

/**
 * Loads the code of the server in about half the usual time, by caching module resolutions and compiled code. Does nothing
 * before Node 22.24, the oldest version on which it was tested.
 */
export async function preloadServer(): Promise<void> {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major < 24 && (major !== 22 || minor < 24)) return;
  const newer = module as unknown as NewerModule;
  // The default folder is shared by all users, who could plant code in it. This call has no effect if NODE_COMPILE_CACHE
  // is set, or if the folder cannot be written.
  newer.enableCompileCache(fileURLToPath(new URL('../../node_modules/.cache', import.meta.url)));
  const known = new Map<string, object>();
  // Node.js resolves every import statement separately, with several system calls.
  const hooks = newer.registerHooks({
    resolve(specifier, context, next) {
      const { parentURL: parent, conditions } = context;
      if (parent?.startsWith('file:') !== true || ![...conditions].includes('import'))
        return next(specifier, context);
      // The parent is a real path already, and a relative specifier names its file exactly.
      if (specifier.startsWith('.'))
        return { url: new URL(specifier, parent).href, shortCircuit: true };
      const key = `${parent.slice(0, parent.lastIndexOf('/'))} ${specifier}`;
      if (!known.has(key)) known.set(key, { ...next(specifier, context), shortCircuit: true });
      return known.get(key)!;
    },
  });
  try {
    await import('@themisdb/server');
  } finally {
    hooks.deregister();
  }
  // The cache is otherwise written at exit, which a killed server never reaches.
  newer.flushCompileCache();
}
