/*
 * Draws the document from a description of it, changing only what differs.
 *
 * A node is reused while its `key` attribute, or else its place among its siblings, stays the same. So focus,
 * selection and scrolling survive. Nothing here takes markup: what h() did not make becomes a text node.
 */

const SVG = 'http://www.w3.org/2000/svg';
const PROPERTIES = ['value', 'checked'], NOTHING = [null, undefined, false, ''];

class Description {
	constructor(name, attributes, children) {
		Object.assign(this, {name, attributes: attributes ?? {}, children});
	}
}

/* h('p', {class: 'note'}, 'text', [h(…), null]). The document is drawn again after each `on…` handler. */
export const h = (name, attributes, ...children) => new Description(name, attributes, children);

const drawn = new WeakMap();
let draw = () => {}, isDrawing = false;

export function onRedraw(callback) {
	draw = callback;
}

/* Removing a field can fire its handlers, which must not start another drawing. */
export function redraw() {
	if (isDrawing)
		return;
	const focused = document.activeElement;

	isDrawing = true;
	try {
		draw();
	} finally {
		isDrawing = false;
	}
	if (focused?.isConnected && focused !== document.activeElement) /* it was moved */
		focused.focus({preventScroll: true});
}

/* Draws first, because the element may be new. */
export function focus(selector) {
	redraw();
	document.querySelector(selector)?.focus();
}

function keyed(children, path = '') {
	return children.flatMap((child, i) => {
		if (Array.isArray(child))
			return keyed(child, `${path}${i}.`);
		if (child instanceof Description)
			return [[`${child.name} ${child.attributes.key ?? path + i}`, child]];
		return NOTHING.includes(child) ? [] : [[path + i, String(child)]];
	});
}

export function patch(parent, ...children) {
	const wanted = new Map(keyed(children)), present = new Map();

	for (const node of [...parent.childNodes]) {
		if (wanted.has(drawn.get(node)?.key))
			present.set(drawn.get(node).key, node);
		else
			node.remove();
	}
	let next = parent.firstChild;
	for (const [key, child] of wanted) {
		const node = present.get(key) ?? create(parent, child), before = drawn.get(node)?.child;

		drawn.set(node, {key, child});
		if (child instanceof Description)
			update(node, before?.attributes ?? {}, child);
		else if (child !== before)
			node.data = child;
		if (node === next)
			next = next.nextSibling;
		else
			parent.insertBefore(node, next);
	}
}

function create(parent, child) {
	if (!(child instanceof Description))
		return new Text();
	return document.createElementNS(child.name === 'svg' ? SVG : parent.namespaceURI, child.name);
}

const redrawing = (handler) => (event) => {
	const result = handler(event);

	redraw();
	if (result instanceof Promise)
		result.finally(redraw);
};

/* Compares with the last description, not the element, so a field or fold that has no state is left as the user set it. */
function update(element, before, {attributes, children}) {
	patch(element, ...children); /* first, because a select's value needs its options */
	for (const name of Object.keys({...before, ...attributes})) {
		const value = attributes[name];

		if (value === before[name] || name === 'key')
			continue;
		if (name.startsWith('on'))
			element[name] = value && redrawing(value);
		else if (PROPERTIES.includes(name))
			element[name] = value ?? '';
		else if (value === null || value === undefined || value === false)
			element.removeAttribute(name);
		else
			element.setAttribute(name, value === true ? '' : value);
	}
}
