// Creates a ticket with graphql-request: ticket.mjs URL.
import assert from 'node:assert';
import { request } from 'graphql-request';

const { createTicket } = await request(
  process.argv[2],
  'mutation ($ref: String!, $title: String!) { createTicket(ref: $ref, title: $title) { id ref } }',
  { ref: 'OPS-17', title: 'Pump leaks' },
);
assert(createTicket.id && createTicket.ref === 'OPS-17');
