// Preloaded with `--import`, this sends SIGKILL to its own process at a chosen point of its work: when KILL_AFTER_BYTES
// have been written to the files whose path contains KILL_PATH. The zeros that preallocate a file are not counted.
import callbacks from 'node:fs';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

const { open } = files;
let leftBytes = Number(process.env.KILL_AFTER_BYTES);

const watched = [];

function count(bytes) {
  if (Buffer.compare(bytes, new Uint8Array(bytes.length)) !== 0) leftBytes -= bytes.length;
  if (leftBytes <= 0) process.kill(process.pid, 'SIGKILL');
}

// Durable writes use the descriptor of a handle.
const { write: writeByDescriptor } = callbacks;
callbacks.write = (fd, bytes, ...more) => {
  const done = more.pop();
  writeByDescriptor(fd, bytes, ...more, (...result) => {
    if (watched.some((handle) => handle.fd === fd)) count(bytes);
    done(...result);
  });
};

files.open = async (path, ...rest) => {
  const handle = await open(path, ...rest);
  if (!String(path).includes(process.env.KILL_PATH)) return handle;
  watched.push(handle);
  for (const name of ['write', 'writeFile']) {
    const write = handle[name].bind(handle);
    handle[name] = async (bytes, ...more) => {
      const result = await write(bytes, ...more);
      count(bytes);
      return result;
    };
  }
  return handle;
};
syncBuiltinESMExports();
