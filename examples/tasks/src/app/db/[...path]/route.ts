import { themis } from '../../../db';

const serve = themis?.mount('/db').fetch ?? (() => new Response(null, { status: 404 }));

export { serve as GET, serve as POST, serve as DELETE };
