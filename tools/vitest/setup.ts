// Vitest evaluates this file again for each test file, but the modules that it imports only once for each worker.
import './equal-bytes.ts';
