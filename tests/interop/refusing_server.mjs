// Real servers that ask their clients to retry, behind one loopback port. Prints the port.
// GET /effects returns how many writes have executed.
import { createServer } from 'node:http';

import { ApolloServer, HeaderMap } from '@apollo/server';
import { ApolloServerPluginLandingPageDisabled, ApolloServerPluginUsageReportingDisabled } from '@apollo/server/plugin/disabled';
import cors from 'cors';
import { csrfSync } from 'csrf-sync';
import express from 'express';
import soap from 'soap';

const [admittedOrigin] = process.argv.slice(2);
const app = express().set('strict routing', true).set('env', 'test');
const server = createServer(app);
let effects = 0;

function create(request, response) {
  response.status(201).json({ id: ++effects });
}

app.get('/effects', (request, response) => response.json(effects));

app.post('/items', (request, response) => response.redirect(307, '/items/'));
app.post('/items/', (request, response) => response.redirect(308, `http://${request.headers.host}/v2/items`));
app.post('/v2/items', create);

const session = {};
const csrf = csrfSync({ getTokenFromRequest: (request) => request.headers['x-csrf-token'] ?? request.body?._csrf });
app.use('/csrf', express.urlencoded(), (request, response, next) => {
  request.session = session;
  next();
});
app.get('/csrf', (request, response) => response.json(csrf.generateToken(request, true)));
app.post('/csrf', csrf.csrfSynchronisedProtection, create);

app.use('/browser', cors({ origin: [admittedOrigin], credentials: true }));
app.post('/browser/kept', create);
app.post('/browser/lost', (request) => {
  effects += 1;
  request.socket.end();
});

const apollo = new ApolloServer({
  typeDefs: 'type Query { effects: Int } type Mutation { pay(amount: Int!): Int }',
  resolvers: { Mutation: { pay: () => ++effects } },
  plugins: [ApolloServerPluginUsageReportingDisabled(), ApolloServerPluginLandingPageDisabled()],
  stopOnTerminationSignals: false,
});
await apollo.start();
app.post('/graphql', express.json(), async (request, response) => {
  const { status, headers, body } = await apollo.executeHTTPGraphQLRequest({
    httpGraphQLRequest: { method: 'POST', headers: new HeaderMap(Object.entries(request.headers)), search: '', body: request.body },
    context: async () => ({}),
  });
  response.status(status ?? 200).set(Object.fromEntries(headers)).send(body.string);
});

const WSDL = `<definitions xmlns="http://schemas.xmlsoap.org/wsdl/" xmlns:soap="http://schemas.xmlsoap.org/wsdl/soap/"
    xmlns:tns="urn:bank" xmlns:xsd="http://www.w3.org/2001/XMLSchema" targetNamespace="urn:bank">
  <message name="Request"><part name="amount" type="xsd:int"/></message>
  <message name="Response"><part name="id" type="xsd:int"/></message>
  <portType name="Type">
    <operation name="pay"><input message="tns:Request"/><output message="tns:Response"/></operation>
  </portType>
  <binding name="Binding" type="tns:Type">
    <soap:binding style="rpc" transport="http://schemas.xmlsoap.org/soap/http"/>
    <operation name="pay">
      <soap:operation soapAction="pay"/>
      <input><soap:body use="literal" namespace="urn:bank"/></input>
      <output><soap:body use="literal" namespace="urn:bank"/></output>
    </operation>
  </binding>
  <service name="Bank"><port name="Port" binding="tns:Binding"><soap:address location="http://127.0.0.1/soap11"/></port></service>
</definitions>`;

function serveSoap(path, forceSoap12Headers, Fault) {
  function pay({ amount }) {
    if (amount < 0) throw { Fault: { ...Fault, statusCode: 500 } };
    return { id: ++effects };
  }
  return new Promise((callback) => {
    soap.listen(server, { path, services: { Bank: { Port: { pay } } }, xml: WSDL, forceSoap12Headers, callback });
  });
}

await serveSoap('/soap11', false, { faultcode: 'soap:Client', faultstring: 'negative amount' });
await serveSoap('/soap12', true, { Code: { Value: 'soap:Sender' }, Reason: { Text: 'negative amount' } });
server.listen(0, '127.0.0.1', () => process.stdout.write(`${server.address().port}\n`));
