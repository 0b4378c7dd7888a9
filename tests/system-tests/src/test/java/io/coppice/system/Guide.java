package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Markdown;
import io.coppice.testing.Repository;
import java.util.ArrayDeque;
import java.util.Deque;

/** The commands of a page or section. A test must take all of them, in their order. */
final class Guide implements AutoCloseable {

  private final Markdown page;
  private final Deque<String> commands;

  Guide(String file) {
    this(Markdown.read(Repository.file(file)));
  }

  Guide(String file, String section) {
    this(Markdown.read(Repository.file(file)).section(section));
  }

  private Guide(Markdown page) {
    this.page = page;
    commands = new ArrayDeque<>(page.commands());
  }

  /**
   * The next command, as the page has it.
   *
   * @param part keeps test and page in step
   */
  String next(String part) {
    assertThat(commands.peek()).as("the next command of %s", page).contains(part);
    return commands.remove();
  }

  /** The next command, with a value in place of the page's example. */
  String next(String example, String value) {
    return next(example).replace(example, value);
  }

  /** Leaves out exactly this command. */
  void skip(String command, String reason) {
    assertThat(commands.poll()).as("%s: not run, because %s", page, reason).isEqualTo(command);
  }

  @Override
  public void close() {
    assertThat(commands).as("commands of %s that were neither run nor skipped", page).isEmpty();
  }
}
