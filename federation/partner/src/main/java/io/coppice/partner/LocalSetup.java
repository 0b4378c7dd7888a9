package io.coppice.partner;

import io.coppice.agent.SharedDevice;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.data.Dataset;
import io.coppice.engine.WarmUp;
import io.coppice.partner.trainer.Trainer;
import io.coppice.partner.trainer.TrainerWorkload;
import io.coppice.service.HeapGuard;
import java.nio.file.Path;
import java.util.Optional;

/**
 * What a partner prepares on its own machine before it contacts the relay (the HTTPS gateway to
 * Kafka). The partner trains either with the owner's {@code trainer}, or on {@code data} from
 * files, which an {@code export} may renew.
 */
record LocalSetup(
    PartnerHome home,
    OwnerMessages owner,
    ConsentPolicy consent,
    SharedDevice device,
    Optional<TrainerWorkload> trainer,
    Optional<LocalDataSource> data,
    Optional<DailyExport> export) {

  /**
   * Creates a setup without reading any data. If there is no trainer, call {@link #withData} next.
   */
  static LocalSetup of(
      PartnerHome home, OwnerMessages owner, Optional<Trainer> trainer, boolean allowsOpenRuns) {
    return new LocalSetup(
        home,
        owner,
        new ConsentPolicy(home, allowsOpenRuns, owner),
        newDevice(trainer.isPresent()),
        trainer.map(custom -> new TrainerWorkload(custom, home, owner)),
        Optional.empty(),
        Optional.empty());
  }

  private static SharedDevice newDevice(boolean hasTrainer) {
    if (!HeapGuard.ownsProcess()) {
      return new SharedDevice(1);
    }
    return hasTrainer ? SharedDevice.forOneScript() : SharedDevice.forOneAgent();
  }

  /**
   * Reads the data, by default from the path of the last start. A partner that has taken part
   * before starts even if they are unreadable, because the other partners need its keeper, the
   * service that helps to unmask the sums of secure aggregation.
   */
  LocalSetup withData(Optional<Path> given, Optional<DailyExport> export)
      throws InterruptedException {
    Path path =
        given
            .or(home::data)
            .orElseThrow(
                () -> UserError.badInput("--data is missing: name your file or directory."));
    LocalDataSource data;
    if (home.hasConsented() && consent.state().isWithdrawn()) {
      data = LocalDataSource.unread(home, path, owner);
    } else if (home.hasConsented()
        && home.data().equals(Optional.of(path.toAbsolutePath().normalize()))) {
      data = LocalDataSource.unread(home, path, owner);
      if (export.isPresent()) {
        export.get().renewIfDue(data);
      }
      data.readNow();
    } else {
      if (export.isPresent()) {
        export.get().renew().throwIfFailed();
      }
      data = UserError.reading("--data", () -> new LocalDataSource(home, path, owner));
    }
    Path pulled = home.file(PartnerFiles.SNAPSHOT).toAbsolutePath().normalize();
    if (home.data().equals(Optional.of(pulled))
        && !pulled.startsWith(path.toAbsolutePath().normalize())) {
      home.deletePulledRows(); // this copy would miss later deletions in its source topic
    }
    home.remember(path);
    data.usable().ifPresent(this::warmUp);
    return new LocalSetup(home, owner, consent, device, trainer, Optional.of(data), export);
  }

  private void warmUp(Dataset data) {
    boolean forImages = data.height() * data.width() > 1; // time series use convolutions, too
    if (HeapGuard.ownsProcess()) {
      device.warmUp(forImages);
    } else {
      // This does not switch the kernels that the host program is using.
      var _ = WarmUp.ahead(forImages);
    }
  }
}
