import { expect, test } from 'vitest';
import { verifyPassword } from './password-hash.ts';

test.each(['40$8$3', '15$8$1000000', 'x$8$3'])(
  'a stored hash with the cost %s is refused',
  async (work) => {
    await expect(verifyPassword('secret', `scrypt$${work}$AAAA$AAAA`, 10, 0)).rejects.toMatchObject(
      { code: 'LIMIT_EXCEEDED' },
    );
  },
);
