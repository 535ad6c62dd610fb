#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

int main(int count, char **words) {
  int ends[2];
  if (count != 2 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return 2;
  if (fork() == 0 && dup2(ends[1], 0) == 0 && dup2(ends[1], 1) == 1)
    return execlp("grapevine", "grapevine", "agent", "--json", "--exit-at-end", "--join", words[1], (char *)NULL);
  close(ends[1]);
  dprintf(ends[0], "hello from C\n");
  char *line = NULL;
  size_t size = 0;
  for (FILE *agent = fdopen(ends[0], "r"); getline(&line, &size, agent) > 0;)
    if (strstr(line, "\"event\":\"delivery\"")) dprintf(1, "%s", line);
}
