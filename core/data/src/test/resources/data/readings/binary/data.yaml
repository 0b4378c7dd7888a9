identifier: patient
