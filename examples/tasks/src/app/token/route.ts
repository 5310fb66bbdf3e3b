import { auth } from '../../auth';
import { tokenFor } from '../../db/token';

export async function POST({ headers }: Request) {
  const session = await auth.api.getSession({ headers });
  if (session === null) return new Response(null, { status: 401 });
  return new Response(await tokenFor(session.user.id));
}
