//! Whether the instances' reports allow a new cluster.

use super::reasons;
use super::record::{Founder, Id};
use super::report::Report;
use crate::codec::Quoted;
use crate::types::quorum;

impl Report {
    fn disagreement(&self, own: &Self) -> Option<String> {
        if self.cluster != own.cluster {
            Some(format!("it is in cluster {}", Quoted(&self.cluster)))
        } else if self.peers != own.peers && !self.peers.is_empty() {
            Some(format!("its peers are {}", Quoted(&self.peers.join(","))))
        } else if self.size != own.size {
            Some(format!("its cluster size is {}, not {}", self.size, own.size))
        } else if self.details.is_elastic != own.details.is_elastic {
            Some("only one of the two is `elastic`".into())
        } else if self.backup.zip(own.backup).is_some_and(|(its, own)| its != own) {
            Some("its `restoreFrom` is another backup".into())
        } else if self.details.is_leaving {
            Some("it is leaving".into())
        } else if !self.details.may_create {
            Some("it may not create a cluster".into())
        } else {
            self.peers.is_empty().then(|| "it has not found its peers".into())
        }
    }
}

/// A peer's address, and its report or the reason why there is none.
pub(super) type Answer = (String, Result<Report, String>);

/// The addresses and reports of all listed instances, which have the same settings and no cluster. Sorted by address.
pub(super) struct Everyone(Vec<(String, Report)>);

impl Everyone {
    /// `earlier` has the founders of the attempts that this instance has agreed to.
    ///
    /// # Errors
    /// What a new cluster has to wait for.
    pub(super) fn check(
        own: &Report,
        earlier: &[Vec<Founder>],
        mut answers: Vec<Answer>,
    ) -> Result<Self, String> {
        answers.sort_by(|one, other| one.0.cmp(&other.0));
        let (mut everyone, mut missing) = (Self(Vec::new()), Vec::new());
        for (address, answer) in answers {
            match answer.and_then(|report| report.disagreement(own).map_or(Ok(report), Err)) {
                // An instance may have an IPv4 and an IPv6 address.
                Ok(report) if everyone.reports().any(|other| other.nonce == report.nonce) => {}
                Ok(report) => everyone.0.push((address, report)),
                Err(why) => missing.push(format!("{address} ({why})")),
            }
        }
        if !missing.is_empty() {
            return Err(reasons::peers(&missing.join(", ")));
        }
        if everyone.0.len() < own.size as usize {
            return Err(reasons::more_instances(own.size, everyone.0.len(), &own.peers));
        }
        match earlier.iter().find_map(|founders| everyone.lacks(founders, &own.peers)) {
            Some(what) => Err(reasons::earlier_attempt(&what)),
            None => Ok(everyone),
        }
    }

    /// Why an earlier attempt may have created a cluster, or may yet do so, although nobody reports one.
    fn lacks(&self, founders: &[Founder], peers: &[String]) -> Option<String> {
        let is_missing =
            |founder: &&Founder| self.reports().all(|report| report.directory != founder.directory);
        let missing = || founders.iter().filter(is_missing);
        if let Some(Founder { address, .. }) = missing().find(|founder| !peers.contains(&founder.address)) {
            return Some(format!("{address}, which began to create the cluster and is no longer listed"));
        }
        (missing().count() >= quorum(u8::try_from(founders.len()).unwrap_or(u8::MAX))).then(|| {
            "the data directories of most seats, which were lost while the cluster was created".into()
        })
    }

    fn reports(&self) -> impl Iterator<Item = &Report> {
        self.0.iter().map(|(_, report)| report)
    }

    pub(super) fn attempt(&self) -> Vec<Id> {
        self.reports().map(|report| report.nonce).collect()
    }

    /// The place of the instance that restores a backup, if any has one.
    pub(super) fn restorer(&self) -> Option<usize> {
        self.reports().position(|report| report.backup.is_some())
    }

    pub(super) fn founders(&self, size: u8) -> Vec<Founder> {
        let first = self.0.iter().skip(self.restorer().unwrap_or(0)).take(size.into());
        first
            .map(|(address, report)| Founder { address: address.clone(), directory: report.directory })
            .collect()
    }

    /// Whether all have agreed to this attempt, and so have stopped every earlier one for good.
    pub(super) fn have_agreed(&self) -> bool {
        let attempt = self.attempt();
        self.reports().all(|report| report.attempt == attempt)
    }

    pub(super) fn has_old_store(&self) -> bool {
        self.reports().any(|report| report.has_old_store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instance::report::Details;

    fn report(id: u8) -> Report {
        let peers = ["a", "b", "c"].map(String::from).into();
        Report {
            cluster: "jobs".into(),
            size: 3,
            peers,
            directory: [id; 16],
            nonce: [id; 16],
            details: Details { may_create: true, ..Details::default() },
            ..Report::default()
        }
    }

    fn check(earlier: &[[(&str, u8); 3]], last: Result<Report, String>) -> Result<Vec<Id>, String> {
        let answers = vec![("c".into(), last), ("b".into(), Ok(report(2))), ("a".into(), Ok(report(1)))];
        let founder = |(address, id): (&str, u8)| Founder { address: address.into(), directory: [id; 16] };
        let earlier: Vec<_> = earlier.iter().map(|founders| founders.map(founder).into()).collect();
        Everyone::check(&report(1), &earlier, answers).map(|everyone| everyone.attempt())
    }

    #[test]
    fn orders_instances_by_address() {
        assert_eq!(check(&[], Ok(report(3))), Ok(vec![[1; 16], [2; 16], [3; 16]]));
    }

    #[test]
    fn names_who_is_missing_or_disagrees() {
        let with = |details| Report { details, ..report(3) };
        for (answer, expected) in [
            (Err("no answer".into()), "c (no answer)"),
            (Ok(Report { cluster: "shop".into(), ..report(3) }), "c (it is in cluster \"shop\")"),
            (Ok(Report { peers: vec!["c".into(), "d".into()], ..report(3) }), "c (its peers are \"c,d\")"),
            (Ok(Report { size: 1, ..report(3) }), "c (its cluster size is 1, not 3)"),
            (
                Ok(with(Details { is_elastic: true, ..Details::default() })),
                "c (only one of the two is `elastic`)",
            ),
            (Ok(with(Details::default())), "c (it may not create a cluster)"),
            (Ok(report(2)), "3 instances, but the peers lead to 2: a,b,c"),
        ] {
            let reason = check(&[], answer).unwrap_err();
            assert!(reason.starts_with(expected), "{reason}");
        }
    }

    #[test]
    fn a_restore_waits_for_another_backup() {
        let own = Report { backup: Some(1), ..report(1) };
        let reason = |backup| Report { backup, ..own.clone() }.disagreement(&own);
        assert_eq!((reason(None), reason(Some(1))), (None, None));
        assert!(reason(Some(2)).unwrap().contains("another backup"));
    }

    #[test]
    fn waits_if_most_founders_of_any_attempt_are_lost() {
        let (one_lost, two_lost) = ([("a", 1), ("b", 2), ("c", 9)], [("a", 1), ("b", 8), ("c", 9)]);
        assert!(check(&[one_lost], Ok(report(3))).is_ok());
        assert!(check(&[two_lost, one_lost], Ok(report(3))).unwrap_err().contains("were lost"));
    }

    #[test]
    fn waits_for_a_founder_that_is_no_longer_listed() {
        assert!(check(&[[("a", 1), ("b", 2), ("moved", 3)]], Ok(report(3))).is_ok());
        let waits_for = check(&[[("a", 1), ("b", 2), ("gone", 9)]], Ok(report(3))).unwrap_err();
        assert!(waits_for.starts_with("gone, which began"), "{waits_for}");
    }
}
