// Makes each of its uploads twice, and then once with other bytes. Prints the message IDs.
import { Api, InputFile } from 'grammy';

const api = new Api('1:test', { apiRoot: process.argv[2] });
const file = (text, name) => new InputFile(Buffer.from(text), name);
const uploads = [
  (text) => api.sendVideo(5, file(text), { thumbnail: file('thumbnail') }),
  (text) => api.sendDocument(5, file(text, 'Отчёт за май.pdf'), { caption: 'May' }),
  (text) => api.sendMediaGroup(5, ['cover', text].map((each) => ({ type: 'photo', media: file(each) }))),
];
const ids = [];
for (const upload of uploads) {
  for (const text of ['first', 'first', 'second']) ids.push((await upload(text)).message_id);
}
console.log(JSON.stringify(ids));
