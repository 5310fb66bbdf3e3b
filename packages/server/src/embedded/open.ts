import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { mustSupport } from '@themisdb/database';
import { makeMemoryEngine } from '@themisdb/kv';
import { defaultNamespace, mustName, themisError } from '@themisdb/protocol';
import type { OpenOptions } from '../node/storage/open.ts';
import { missingOption, mustSuitOwner, withLimitsOf } from '../sharing/folder-options.ts';
import { SharedFolder } from '../sharing/shared-folder.ts';
import { Connections } from './connections.ts';
import { mustBeDataFolder } from './data-folder.ts';
import { openEngine, type Engine, type EngineHost } from './engine.ts';
import { makeHandle, type Instance } from './handle.ts';
import { engineOf } from './image.ts';
import { Lifetime } from './lifetime.ts';
import type { EmbeddedDatabase, InMemoryOptions } from './types.ts';

/** A program that is being compiled, or that replays a long log, can be silent for many seconds. */
const ownerWaitMsMax = 30_000;

interface OpenFolder {
  readonly opening: Promise<Instance>;
  handles: number;
  /** Those with which this process takes over. */
  options: OpenOptions;
}

/** By absolute path. A folder that is opened by another path, or by another copy of this module, is joined like that of another process. */
const openFolders = new Map<string, OpenFolder>();

/** `lazy.ts` has the documentation of the public `open`. */
export async function open(path: string, options: OpenOptions = {}): Promise<EmbeddedDatabase> {
  if (options.engine === 'memory') return await openInMemory(options);
  if (typeof path !== 'string' || path === '' || 'image' in options)
    throw themisError('INVALID_FIELD', {
      message:
        'open() needs the path of a folder, and takes no image; for a database without files, use openInMemory()',
    });
  if (options.engine !== undefined && options.engine !== 'rocksdb')
    throw themisError('INVALID_FIELD', {
      message: `there is no engine ${JSON.stringify(options.engine)}; use "rocksdb" or "memory"`,
    });
  if (options.env === undefined) return await openShared(resolve(path), options);
  return await openAlone(options, (host) => openEngine(path, options, host));
}

/** `lazy.ts` has the documentation of the public `openInMemory`. */
export async function openInMemory(given: InMemoryOptions = {}): Promise<EmbeddedDatabase> {
  if (ArrayBuffer.isView(given))
    throw themisError('INVALID_FIELD', {
      message: 'an image is an option: call openInMemory({ image })',
    });
  const { image, ...options } = given;
  const memory = image === undefined ? makeMemoryEngine() : await engineOf(image);
  return await openAlone(options, (host) =>
    openEngine('', { ...options, engine: 'memory' }, host, memory),
  );
}

async function openAlone(
  options: OpenOptions,
  openBackend: (host: EngineHost) => Promise<Engine>,
): Promise<EmbeddedDatabase> {
  const namespace = namespaceIn(options);
  const instance = await openInstance(openBackend, () => undefined);
  return makeHandle(instance, namespace, () => instance.close());
}

async function openShared(path: string, options: OpenOptions): Promise<EmbeddedDatabase> {
  const namespace = namespaceIn(options);
  const forget = (): void => void (openFolders.get(path) === folder && openFolders.delete(path));
  const openBackend = async (host: EngineHost): Promise<Engine> => {
    await mustBeDataFolder(path);
    return await SharedFolder.open(path, {
      openEngine: (previous) => openEngine(path, withLimitsOf(previous, folder.options), host),
      missingOption: (previous) => missingOption(previous, folder.options),
      mustSuitOwner: () =>
        mustSuitOwner(path, { rootKeys: folder.options.rootKeys, rules: folder.options.rules }),
      waitMsMax: ownerWaitMsMax,
    });
  };
  const folder: OpenFolder = openFolders.get(path) ?? {
    opening: openInstance(openBackend, forget),
    handles: 0,
    options,
  };
  openFolders.set(path, folder);
  folder.handles++;
  const instance = await folder.opening.catch((error: unknown) => {
    forget();
    throw error;
  });
  const handle = makeHandle(instance, namespace, async () => {
    if (--folder.handles > 0) return;
    forget();
    await instance.close();
  });
  try {
    mustStillExist(path);
    mustSuitOwner(path, options);
  } catch (error) {
    await handle.close();
    throw error;
  }
  const { rootKeys = options.rootKeys, rules = options.rules } = folder.options;
  folder.options = { ...folder.options, rootKeys, rules };
  return handle;
}

function mustStillExist(path: string): void {
  if (existsSync(join(path, 'log'))) return;
  throw themisError('DATA_LOCKED', {
    message: `the folder ${path} was removed while this process had it open; close that database first`,
  });
}

/** Checks the options. */
function namespaceIn(options: OpenOptions): string {
  mustSupport(options, {
    namespace: true,
    engine: true,
    memoryBytes: true,
    log: true,
    env: true,
    rules: true,
    rootKeys: true,
    queryLimits: true,
    retention: true,
    historyBytesMax: true,
  });
  return mustName(options.namespace ?? defaultNamespace, 'namespace');
}

async function openInstance(
  openBackend: (host: EngineHost) => Promise<Engine>,
  onFault: () => void,
): Promise<Instance> {
  const lifetime = new Lifetime();
  const connections = new Connections((...client) => backend.accept(...client), lifetime);
  const backend: Engine = await lifetime
    .during(openBackend({ lifetime, connections, onFault }))
    .catch((error: unknown) => {
      lifetime.end();
      throw error;
    });
  return {
    backend,
    lifetime,
    connections,
    async saveImage() {
      if (backend.saveImage !== undefined) return await backend.saveImage();
      throw themisError('NOT_IMPLEMENTED', {
        message:
          'only a database of openInMemory() has an image; to copy this one, close it and copy its folder',
      });
    },
    async close() {
      connections.holdInput();
      try {
        await backend.close();
      } finally {
        await connections.detach();
        await connections.closePorts();
        lifetime.end();
      }
    },
  };
}
