#!/bin/sh
':' //; eval "$(COUNTERFOIL_LAUNCHER=$$ node -- "$0" 3>&1 </dev/null >/dev/null || echo "exit $?")"; exit 126
/*
 * The `counterfoil` command of the npm package. It is a shell script and a Node.js program.
 *
 * Node.js finds the platform package and writes an `exec` command to descriptor 3. The shell then
 * replaces itself with the program. No process stays in between, so signals, the terminal,
 * descriptors and the exit status need no forwarding.
 *
 * Yarn 2 and later ignore the first line and start this file with Node.js. See runAsChild().
 */
const fs = require('node:fs');

const {name, version, optionalDependencies} = require('../package.json');

function fail(status, message) {
	fs.writeSync(2, `counterfoil: ${message}\n`);
	process.exit(status);
}

function findProgram() {
	const platform = `${process.platform}-${process.arch}`, wanted = `${name}-${platform}`;
	const fix = `Install ${wanted}-${version}.tgz from the release's files together with this package. ` +
		'From your own registry, install again without --omit=optional.';
	let found, program;

	if (!optionalDependencies[wanted]) {
		fail(126, `${platform} is not supported. The program runs on Linux, on x86-64 and arm64. ` +
			'On macOS use a dev container, and on Windows use WSL 2.');
	}
	try {
		found = require(`${wanted}/package.json`).version;
		program = require.resolve(`${wanted}/bin/counterfoil`);
	} catch {
		fail(127, `the optional package ${wanted}, which holds the program, is not installed. ${fix}`);
	}
	if (found !== version)
		fail(127, `${wanted} has version ${found}, but this package has ${version}. ${fix}`);
	return program;
}

/* The fields of /proc/PID/FILE; none if it cannot be read. */
function readProcess(pid, file) {
	try {
		const text = fs.readFileSync(`/proc/${pid}/${file}`, 'utf8');

		return file === 'stat' ? text.split(') ').pop().split(' ') : text.split('\0');
	} catch {
		return [];
	}
}

/* A command prefix that has the kernel send `signal` when the parent dies; none without util-linux. */
function endWithParent(signal) {
	const options = ['--pdeathsig', signal, '--'];
	const probe = require('node:child_process').spawnSync('/usr/bin/setpriv', [...options, '/bin/true']);

	return probe.status === 0 ? ['/usr/bin/setpriv', ...options] : [];
}

/* npx starts a command with `sh -c`. Debian's shell then stays, and takes the SIGTERM that npx passes on. */
function isBelowShellOfNpx(shell) {
	const {npm_lifecycle_event: event, npm_lifecycle_script: script} = process.env;
	const parent = readProcess(shell, 'stat')[1], [, option, command] = readProcess(parent, 'cmdline');
	const [starter] = readProcess(readProcess(parent, 'stat')[1], 'cmdline');

	return event === 'npx' && script?.replace(/["']/g, '') === name && option === '-c' &&
		command?.replace(/["']/g, '').startsWith(name) && starter?.startsWith('npm');
}

/* dash drops variables with names such as INPUT_DRY-RUN. The kernel still has them. */
function droppedVariables(shell) {
	return readProcess(shell, 'environ').filter(
		entry => /^[^=]*[^\w=][^=]*=|^\d[^=]*=/.test(entry) && !(entry.split('=')[0] in process.env));
}

function writeExec(program, shell) {
	const quote = word => `'${word.replaceAll("'", "'\\''")}'`;
	const dropped = program.includes('=') ? [] : droppedVariables(shell); // env would assign such a path
	const words = [
		...dropped.length ? ['/usr/bin/env', '--', ...dropped] : [],
		...isBelowShellOfNpx(shell) ? endWithParent('TERM') : [],
		program,
	];

	fs.writeFileSync(3, `exec ${words.map(quote).join(' ')} "$@"`);
	process.exit(0);
}

function isInForeground() {
	const [, , group, , , foreground] = readProcess('self', 'stat');

	return group === foreground;
}

/* The terminal sends Ctrl-C and Ctrl-\ to both processes, so those are not passed on again. */
function runAsChild(program) {
	const signals = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2', 'SIGALRM'];
	const passOn = signal => ['SIGINT', 'SIGQUIT'].includes(signal) && isInForeground() || child.kill(signal);
	const [file, ...words] = [...endWithParent('KILL'), program, ...process.argv.slice(2)];

	signals.forEach(signal => process.on(signal, passOn));
	const child = require('node:child_process').spawn(file, words, {stdio: 'inherit'});

	child.on('error', error => fail(126, `cannot start ${program}: ${error.code}`));
	child.on('exit', (status, signal) => {
		signals.forEach(each => process.off(each, passOn));
		process.exitCode = status ?? 128 + require('node:os').constants.signals[signal];
		if (signal)
			process.kill(process.pid, signal);
	});
}

if (process.env.COUNTERFOIL_LAUNCHER)
	writeExec(findProgram(), process.env.COUNTERFOIL_LAUNCHER);
else
	runAsChild(findProgram());
