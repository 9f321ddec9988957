//! Runs the backup or the restore of one kafka-backup configuration file.

use kafka_backup_core::{backup::BackupEngine, config::Mode, restore::RestoreEngine, Config};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = std::env::args().nth(1).ok_or("usage: kafka-backup-driver FILE")?;
    let config: Config = serde_yaml::from_str(&std::fs::read_to_string(file)?)?;
    match config.mode {
        Mode::Backup => BackupEngine::new(config).await?.run().await?,
        Mode::Restore => {
            let report = RestoreEngine::new(config)?.run().await?;
            if !report.errors.is_empty() {
                return Err(report.errors.join("\n").into());
            }
        }
    }
    Ok(())
}
