package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerList;
import io.coppice.consent.PartnerSets;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/**
 * Stores the answers of the owner's {@link PartnerList} whenever its file has changed, and says
 * what they are. Thread-safe.
 */
final class PartnerListWatcher {

  private final PartnerHome home;
  private final ConsentPolicy consent;
  private final Notifier say;
  private Optional<PartnerList> taken = Optional.empty();
  private Optional<Diagnostic> told = Optional.empty();

  PartnerListWatcher(PartnerHome home, Notifier say) {
    this.home = home;
    this.consent = new ConsentPolicy(home);
    this.say = say;
  }

  /** Reads the file, and returns its list if the owner agrees to those members now. */
  synchronized Optional<PartnerList> look() {
    return home.partnerList()
        .flatMap(this::read)
        .filter(list -> home.sets().isAgreed(Set.copyOf(list.members())))
        .filter(list -> home.isAmong(Set.copyOf(list.members())));
  }

  private Optional<PartnerList> read(Path file) {
    try {
      Optional<PartnerList> list = PartnerList.read(file);
      if (list.isPresent() && !list.equals(taken)) {
        tell(
            consent
                .take(list.get())
                .map(why -> unused(file, why))
                .orElseGet(() -> summary(file, list.get())));
        taken = list;
      }
      return list;
    } catch (UserError e) { // it may still be being copied
      tell(Diagnostic.warning("partner-list", "%s", e.getMessage()));
      return Optional.empty();
    }
  }

  private static Diagnostic unused(Path file, String why) {
    return Diagnostic.warning(
        "partner-list",
        "%s answers nothing, because %s. Copy a newer one, or answer with 'coppice join' in a terminal.",
        file,
        why);
  }

  private Diagnostic summary(Path file, PartnerList list) {
    String members =
        "As %s says, you train with %s.".formatted(file, PartnerSets.names(list.members()));
    return list.keepers().isEmpty() || list.keepers().contains(home.partner())
        ? Diagnostic.info("%s", members)
        : Diagnostic.info(
            "%s Unless you have said no to them, you rely on the keepers %s, who together can read your updates.",
            members, String.join(", ", list.keepers()));
  }

  private void tell(Diagnostic line) {
    if (!told.equals(Optional.of(line))) {
      told = Optional.of(line);
      say.accept(line);
    }
  }
}
