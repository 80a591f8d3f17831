/*
 * Runs a program (see process.h).
 *
 * Its input is a file in memory, so it need not read it. Its exit ends the output, because a child
 * may keep the pipes open. It is reaped only after its group is killed, which reserves that ID.
 */
#include "net/process.h"

#include "base/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PIECE_SIZE = 16 * 1024, PIECES_MAX = 64 /* the largest pipe */, EXIT_NOT_RUN = 127 };

[[noreturn]] static void execute(char **words, char **variables, const char *directory,
				 const int streams[3])
{
	sigset_t none;

	for (int number = 1; number < NSIG; number++)
		signal(number, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		dup2(streams[fd], fd);
	exec_close_from(STDERR_FILENO + 1);
	environ = variables; /* for its PATH */
	if (setsid() >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && chdir(directory) == 0)
		exec_command(words, variables);
	dprintf(STDERR_FILENO, "cannot run %s: %s\n", words[0], strerror(errno));
	_exit(EXIT_NOT_RUN);
}

static bool open_pipe(int ends[2])
{
	return pipe2(ends, O_CLOEXEC) == 0 && fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0;
}

bool process_start(struct process *process, char **words, char **variables, const char *directory,
		   struct str input)
{
	int in = memfd_create("input", MFD_CLOEXEC), out[2] = {-1, -1}, err[2] = {-1, -1};
	sigset_t all, before;
	pid_t pid = -1;

	signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would discard the exit status */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before); /* the child must not run our handlers */
	if (in >= 0 && pwrite(in, input.at, input.len, 0) == (ssize_t)input.len && open_pipe(out) &&
	    open_pipe(err))
		pid = fork();
	if (pid == 0)
		execute(words, variables, directory, (int[]){in, out[1], err[1]});
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	close(in);
	close(out[1]);
	close(err[1]);
	*process = (struct process){pid > 0 ? pid : 0, .output_fd = out[0], .errors_fd = err[0]};
	if (pid < 0)
		process_fini(process);
	return pid > 0;
}

static void keep_last_line(struct process *process, struct str piece)
{
	for (size_t i = 0; i < piece.len; i++) {
		unsigned char c = (unsigned char)piece.at[i];

		if (c == '\n' || c == '\r') {
			process->column = 0;
		} else if (process->column < PROCESS_LINE_MAX && (process->column || c > ' ')) {
			process->line[process->column++] = (char)(c < ' ' || c == 0x7f ? ' ' : c);
			process->line[process->column] = '\0';
		}
	}
}

bool process_poll(struct process *process, struct buf *output)
{
	char piece[PIECE_SIZE];
	siginfo_t ended = {0};
	ssize_t n;

	waitid(P_PID, (id_t)process->pid, &ended, WEXITED | WNOHANG | WNOWAIT);
	if (ended.si_pid) {
		kill(-process->pid, SIGKILL);
		waitpid(process->pid, &process->status, 0);
		process->pid = 0;
	}
	for (int i = 0; i < PIECES_MAX && (n = read(process->output_fd, piece, PIECE_SIZE)) > 0;
	     i++)
		buf_append(output, piece, (size_t)n);
	for (int i = 0; i < PIECES_MAX && (n = read(process->errors_fd, piece, PIECE_SIZE)) > 0;
	     i++)
		keep_last_line(process, str_of(piece, (size_t)n));
	return !process->pid;
}

void process_fini(struct process *process)
{
	close(process->output_fd);
	close(process->errors_fd);
}
